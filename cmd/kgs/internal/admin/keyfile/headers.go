package keyfile

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxHeaders limits the lines above the keys: a title, details of the export, and the name of
// the column.
const maxHeaders = 10

var (
	// usualName matches names of columns that can pass for a key, or for a damaged one.
	usualName = regexp.MustCompile(`(?i)^(\pL+_?(code|number|link)|\pL+_(id|no|key)|(?-i:\pL+\p{Ll}{3}(Id|ID|No|Key|Ref))|` +
		`col(umn)?\d|\?column\?|uu?id|(order|short|key|code|id|no|nr|number|` +
		`voucher|coupon|ticket|serial|sku|card|token|pin|slug|alias|value|column|invoice|reference|url|link|hash|keyword|path|` +
		`gift|promo|invite|ref|num|name|s|_)+)$`)
	// styledName matches gift_code, GiftCode and "Gift code", but not the grouped code "Kbxc adQm".
	styledName  = regexp.MustCompile(`^(\pL+(_\pL+)+|\p{Lu}\p{Ll}+(\pL*|( \pL\p{Ll}*| \p{Lu}+)*))$`)
	plainWord   = regexp.MustCompile(`^\pL\p{Ll}+$`)
	lettersOnly = regexp.MustCompile(`^\pL+$`)
	// identifier matches pin, PIN, shortUrl, OrderID and col1, but few random keys.
	identifier   = regexp.MustCompile(`^([A-Z]+|[A-Z]*[a-z]+([A-Z][a-z]+)*([A-Z]{2,})?)\d?$`)
	alphanumeric = regexp.MustCompile(`^[A-Za-z0-9]+$`)
	// webAddress matches https://s.example and s.example/abcdef.
	webAddress = regexp.MustCompile(`^\S*(://|\.\pL+/)\S*$`)
)

// looksLikeName reports whether a text is made of words, such as order_no or "Orders of 2026".
// O-12345 is not.
func looksLikeName(text string) bool {
	letters, digits := 0, 0
	for _, c := range text {
		if unicode.IsLetter(c) {
			letters++
		} else if unicode.IsDigit(c) {
			digits++
		}
	}
	return letters > 0 && digits <= 1 || letters > 2 && strings.Contains(text, " ")
}

// skipHeaders removes the headers from the sample, and notes each one.
func (r *Reader) skipHeaders() {
	count := r.countHeaders()
	for _, header := range r.sample[:count] {
		r.headers[header.text] = true
		r.notes = append(r.notes, fmt.Sprintf("line %d is a header: %q", header.number, shorten(soleValue(header.text))))
	}
	if count > 0 && !r.layout.isTable() {
		r.layout.name = fmt.Sprintf("1 (%.30q)", soleValue(r.sample[count-1].text))
	}
	r.sample = r.sample[count:]

	if len(r.sample) == 0 {
		return
	}
	first := r.sample[0]
	text, _ := r.keyOf(first)
	if usualName.MatchString(text) && r.form.fits(text) {
		r.notes = append(r.notes, fmt.Sprintf("line %d may be a header, but %q is a valid key, so it counts as one", first.number, text))
	}
}

// countHeaders returns the number of lines above the keys. In doubt a line is no header, so that
// it is reported.
func (r *Reader) countHeaders() int {
	top := r.sample[:min(len(r.sample), maxHeaders)]
	if end := slices.IndexFunc(top, func(l line) bool { return !r.isText(l) }); end >= 0 {
		top = top[:end]
	}

	// All text above the name of the column is a title, and all that follows is data.
	for i, l := range slices.Backward(top) {
		name, _ := r.keyOf(l)
		if r.isChoice(name) || usualName.MatchString(strings.ReplaceAll(name, " ", "_")) || l.isUnderlined && r.hasRowShape(l) {
			return i + 1
		}
	}

	for i, l := range top {
		text, fault := r.keyOf(l)
		switch {
		case r.form.mayBeDamaged(text) && !r.namesNumbers(i):
			return i
		case r.hasRowShape(l):
			return i + 1
		case fault != "" && i == len(top)-1 && r.layout.hasSeveralValues(l):
			return i // if this is the header, all rows have a separator too many
		}
	}
	return len(top) + oneIf(r.isOnlyKeyAName(r.sample[len(top):]))
}

// isOnlyKeyAName reports whether the first line is a word that has the form of a key, such as
// shortUrl, and all other lines are invalid. Such a file must not count as one with a key.
func (r *Reader) isOnlyKeyAName(lines []line) bool {
	isValid := func(l line) bool {
		text, fault := r.keyOf(l)
		return fault == "" && (r.form.isKey(text) || r.form.isEmpty(text))
	}
	if len(lines) == 0 || slices.ContainsFunc(lines[1:], isValid) {
		return false
	}

	// A file may well have a single key, and that may consist of letters.
	text, _ := r.keyOf(lines[0])
	isAlone := len(lines) == 1 && !lines[0].isUnderlined && !r.layout.isTable()
	return r.form.isKey(text) && (usualName.MatchString(text) || !isAlone && lettersOnly.MatchString(text))
}

// hasRowShape tells the names of the columns from a title.
func (r *Reader) hasRowShape(l line) bool {
	text, fault := r.keyOf(l)
	if r.layout.isTable() {
		return fault == "" && text != "" && r.layout.hasSeveralValues(l)
	}
	return !strings.Contains(text, " ")
}

// namesNumbers reports whether a line of the sample has a word above the numbers or dates of
// another column. A row with a damaged key has none.
func (r *Reader) namesNumbers(index int) bool {
	below := r.sample[index+1 : min(len(r.sample), sampleLines)]
	for column, name := range splitCells(r.sample[index].text, r.layout.separator) {
		lacksNumber := func(l line) bool {
			cells := splitCells(l.text, r.layout.separator)
			return column >= len(cells) || !strings.ContainsFunc(cells[column], unicode.IsDigit)
		}
		if column != r.layout.column && !r.form.isEmpty(name) && lacksNumber(r.sample[index]) && !slices.ContainsFunc(below, lacksNumber) {
			return true
		}
	}
	return false
}

// isChoice reports whether the user has named the column with this text.
func (r *Reader) isChoice(text string) bool {
	return text != "" && strings.EqualFold(text, r.choice) && !digitsOnly.MatchString(text)
}

// isText reports whether a line has words, and no key.
func (r *Reader) isText(l line) bool {
	text, _ := r.keyOf(l)
	text = cmp.Or(text, soleValue(l.text)) // a spreadsheet pads a title to the width of its table
	switch {
	case r.isChoice(text):
		return true
	case r.form.fits(text), r.form.isEmpty(text), webAddress.MatchString(text):
		return false
	case usualName.MatchString(text):
		return true
	case r.form.mayForgive(text):
		isUnusual := func(word string) bool { return !usualName.MatchString(word) }
		return styledName.MatchString(text) || !slices.ContainsFunc(strings.Split(text, " "), isUnusual)
	case alphanumeric.MatchString(text) && !identifier.MatchString(text):
		return false
	}

	cause := r.form.diagnose(text)
	if cause == amongOthers { // a word of a title can pass for a key
		return !slices.ContainsFunc(words(text), func(word string) bool {
			return r.form.fits(word) && !r.form.isRatherAWord(word) && !usualName.MatchString(word)
		})
	}
	return cause == unknown && looksLikeName(text)
}

// mayBeDamaged reports whether a text may be a key that has lost, gained or changed characters.
func (f Form) mayBeDamaged(text string) bool {
	characters := f.space.Prefix + f.space.Alphabet
	text = strings.TrimFunc(text, func(c rune) bool { return unicode.IsPunct(c) || c == ' ' })
	hasForeign := strings.Trim(text, characters) != ""
	lacksDigits := lettersOnly.MatchString(text) && !lettersOnly.MatchString(f.space.Alphabet)

	switch {
	case text == "", hasForeign && styledName.MatchString(text), !hasForeign && f.isRatherAWord(text):
		return false
	case !hasForeign && !lacksDigits:
		return true
	}

	// Any other text must be within one character of a key.
	text = f.simplify(strings.TrimPrefix(text, f.space.Prefix))
	foreign := strings.Trim(text, f.simplify(characters))
	length := utf8.RuneCountInString(text) - oneIf(f.space.Check)
	return utf8.RuneCountInString(foreign) <= 1 && length >= f.space.Length-1 && length <= f.current+1
}
