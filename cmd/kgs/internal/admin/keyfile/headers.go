package keyfile

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// maxHeaders limits the lines above the keys: a title, details of the export, and the name of
// the column.
const maxHeaders = 10

// usualName matches names of columns that can pass for a key, or for a damaged one.
var usualName = regexp.MustCompile(`(?i)^(order|short|key|code|id|no|nr|number|voucher|coupon|ticket|serial|` +
	`token|pin|slug|alias|value|column|invoice|reference|url|link|bitlink|hash|keyword|path|gift|promo|invite|ref|num|name|s|_)+$`)

// styledName matches gift_code and "Gift code". People do not write a key so.
var styledName = regexp.MustCompile(`^(\pL+(_\pL+)+|\p{Lu}\p{Ll}+( ?\pL\p{Ll}*)*)$`)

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

var (
	alphanumeric = regexp.MustCompile(`^[A-Za-z0-9]+$`)
	// urlPath matches https://s.example and s.example/abcdef.
	urlPath = regexp.MustCompile(`://|\.\pL+/`)
	// identifier matches pin, PIN, shortUrl, OrderID and col1.
	identifier = regexp.MustCompile(`^([A-Z]+|[A-Z]*[a-z]+([A-Z][a-z]+)*([A-Z]{2,})?)\d?$`)
)

// looksLikeData reports whether a text is a URL, or random characters such as a part of a key.
func looksLikeData(text string) bool {
	isURL := urlPath.MatchString(text) && !strings.Contains(text, " ")
	return isURL || alphanumeric.MatchString(text) && !identifier.MatchString(text)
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

func (r *Reader) countHeaders() int {
	top := r.sample[:min(len(r.sample), maxHeaders+1)]
	count := slices.IndexFunc(top, func(l line) bool { return !r.isHeader(l) })
	if count < 0 { // these are the contents of a wrong file
		return min(len(top), 1)
	}

	// What follows the name of the column is data, even if it is a word such as NULL.
	for i, l := range slices.Backward(top[:count]) {
		name, _ := r.keyOf(l)
		if usualName.MatchString(name) {
			return i + 1
		}
	}
	if i := slices.IndexFunc(top[:count], r.namesColumns); i >= 0 {
		return i + 1
	}
	if r.isOnlyKeyAName(r.sample[count:]) {
		return count + 1
	}

	// Without a header of the right width, a row of another width is no title. If it is the header,
	// all rows have a separator too many, and the column may be wrong.
	if count > 0 && r.layout.isTable() && r.countCells(top[count-1]) > 1 {
		return count - 1
	}
	return count
}

// isOnlyKeyAName reports whether the first line is a word that has the form of a key, such as
// shortUrl, and no other line has a key. Such a file must not count as one with a key.
func (r *Reader) isOnlyKeyAName(lines []line) bool {
	hasKey := func(l line) bool {
		text, fault := r.keyOf(l)
		return fault == "" && (r.form.fits(text) || r.form.mayForgive(text))
	}
	if !hasKey(lines[0]) || slices.ContainsFunc(lines[1:], hasKey) {
		return false
	}

	// A file may well have a single key, and that may consist of letters.
	text, _ := r.keyOf(lines[0])
	isAlone := len(lines) == 1 && !r.hasFrame && !r.layout.isTable()
	return usualName.MatchString(text) || !isAlone && lettersOnly.MatchString(text)
}

// namesColumns reports whether a header has the shape of a row, and so is no title.
func (r *Reader) namesColumns(l line) bool {
	text, fault := r.keyOf(l)
	if r.layout.isTable() {
		return fault == "" && r.countCells(l) > 1
	}
	return !strings.Contains(text, " ")
}

// countCells returns the number of cells with content in a line of a table.
func (r *Reader) countCells(l line) (n int) {
	for _, cell := range splitCells(l.text, r.layout.separator) {
		if cell != "" {
			n++
		}
	}
	return n
}

// isHeader reports whether a line at the start of the file is a header. In doubt it is not, so
// that it is reported.
func (r *Reader) isHeader(l line) bool {
	text, _ := r.keyOf(l)
	if r.options.Column != "" && strings.EqualFold(text, r.options.Column) && !digitsOnly.MatchString(text) {
		return true
	}
	if r.form.fits(text) {
		return false
	}
	if r.form.mayForgive(text) {
		return usualName.MatchString(text) || styledName.MatchString(text)
	}

	if looksLikeData(text) {
		return usualName.MatchString(text)
	}

	cause := r.form.diagnose(text)
	if cause == amongOthers { // a word of a title can pass for a key
		return !slices.ContainsFunc(words(text), func(word string) bool {
			return r.form.fits(word) && !r.form.isRatherAWord(word) && !usualName.MatchString(word)
		})
	}
	return usualName.MatchString(text) || looksLikeName(text) && cause == unknown
}

var lettersOnly = regexp.MustCompile(`^\pL+$`)

// plainWord matches a word as people write it.
var plainWord = regexp.MustCompile(`^\pL\p{Ll}+$`)

func isWord(text string) bool { return plainWord.MatchString(text) }
