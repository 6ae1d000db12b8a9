package keyfile

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// This file tells package rowfile which words may hide a key, so that it takes no such line for a header.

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

// vocabulary describes the keys to package rowfile. Words that the cluster accepts as a key are data, because
// one exclusion too many costs nothing.
func (r *Reader) vocabulary(isRefused func(text string) bool) rowfile.Vocabulary {
	isData := func(row []byte) bool {
		name := r.nameOf(rowfile.GridLine{Text: string(row)})
		if r.isChoice(name) {
			return false
		}
		return !r.form.isWords(name) || r.form.hidesKey(name) || r.form.Accepts(name) && !isRefused(name)
	}

	meanings := func(cells []string) []rowfile.Meaning {
		meanings := make([]rowfile.Meaning, len(cells))
		if at := slices.IndexFunc(cells, r.isChoice); at >= 0 {
			meanings[at] = rowfile.Known
		}
		return meanings
	}
	return rowfile.Vocabulary{Meanings: meanings, IsData: isData, IsValue: r.form.isKeyCell}
}

// nameOf returns the text of a line that may be a header: that in the column of the keys, or else its label.
func (r *Reader) nameOf(l rowfile.GridLine) string {
	text, _ := r.keyOf(l)
	if label := l.Cells(r.layout.Separator)[0]; strings.HasSuffix(label, ":") && !r.form.resembles(text) && !r.form.mayBeDamagedKey(text) {
		return label
	}
	return cmp.Or(text, l.Value()) // a spreadsheet pads a title to the width of its table
}

// isKeyCell reports whether a cell of any column is a key or a reformatted number.
func (f Form) isKeyCell(cell string) bool {
	return !looksLikeName(cell) && (f.isClearlyKey(cell) || f.diagnose(cell) == formatted)
}

// hasKeyCell reports whether one of some separators splits a key or a reformatted number off a line.
func (f Form) hasKeyCell(l rowfile.GridLine, separators string) bool {
	l.Text = strings.TrimRight(l.Text, rowfile.Filler)
	return strings.ContainsFunc(separators, func(separator rune) bool {
		return slices.ContainsFunc(l.Cells(separator), f.isKeyCell)
	})
}

// isWords reports whether a text can be a title or the name of a column.
func (f Form) isWords(text string) bool {
	return looksLikeName(text) && !f.isEmpty(text) && f.keyInURL(text) == ""
}

// columnNames are common names of a column of keys. Some have the form of a key in another case.
var columnNames = []string{
	"key", "keys", "code", "codes", "pin", "pins", "number", "numbers", "serial", "order", "orders", "coupon", "coupons",
	"voucher", "vouchers", "ticket", "tickets", "token", "tokens", "invite", "value", "column", "nummer", "gutschein",
}

// hidesKey reports whether words that could pass for a header have a key in them: one in another
// case, such as qwertz for QWERTZ, or one beside other text, as in "446124 (refunded)".
func (f Form) hidesKey(text string) bool {
	switch {
	case f.fits(text), isColumnName(text):
		return false
	case f.diagnose(text) == wrongCase:
		return true
	case f.Accepts(text): // the cluster judges it
		return false
	}

	first, _, _ := strings.Cut(text, " ")
	if f.pad(first) != first || f.hasNumberIn(text) {
		return true
	}

	isPunctuation := func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune(" _-", c)
	}
	phrases := strings.FieldsFunc(strings.ReplaceAll(text, " - ", ","), isPunctuation)
	return slices.ContainsFunc(phrases, f.hasKeyIn)
}

var numberInText = lazy.Regexp(`\d{1,3}([.,' \x{a0}\x{202f}]\d{3})+\b|\d+`)

// hasNumberIn reports whether a text has the digits of a numeric key, as "No446124 void" and "446,124 void" do.
func (f Form) hasNumberIn(text string) bool {
	if !f.isNumeric() {
		return false
	}

	return slices.ContainsFunc(numberInText().FindAllString(text, -1), func(number string) bool {
		digits := strings.Join(strings.FieldsFunc(number, func(c rune) bool { return !unicode.IsDigit(c) }), "")
		return f.fits(f.space.Prefix + digits)
	})
}

// hasKeyIn reports whether phrase, a few words without punctuation, is a key or contains a key.
//
// Ordinary words often have the form of a key: in the title "Orders of 2026", "Orders" could be a key of six
// characters. So an ordinary word counts as a key only if it stands alone and is not capitalized. For example, the
// phrase "garden" can be a key, but "Garden" and "our garden" cannot.
func (f Form) hasKeyIn(phrase string) bool {
	phrase = strings.TrimSpace(phrase)
	candidates := append(strings.Fields(phrase), phrase)
	for part := range strings.FieldsFuncSeq(phrase, func(c rune) bool { return strings.ContainsRune(" _-", c) }) {
		if strings.ContainsFunc(part, unicode.IsDigit) {
			candidates = append(candidates, part)
		}
	}

	return slices.ContainsFunc(candidates, func(text string) bool {
		standsAlone := text == phrase && !strings.Contains(text, " ") && !capitalized().MatchString(text)
		return !isColumnName(text) && (standsAlone || !f.isProse(text)) && (f.Accepts(text) || f.diagnose(text) == wrongCase)
	})
}

var capitalized = lazy.Regexp(`^\p{Lu}\p{Ll}+([_-]|$)`)

// isProse reports whether a text is written like words or a number, although few keys are.
func (f Form) isProse(text string) bool {
	if isDigits(text) {
		return !f.isNumeric()
	}
	if strings.ContainsAny(f.space.Prefix, "_-") && f.fitsWithPrefixInOtherCase(strings.ToUpper(text)) {
		return false
	}

	if f.space.Alphabet != strings.ToUpper(f.space.Alphabet) && text == strings.ToUpper(text) {
		text = strings.ToLower(text)
	}
	return plainWord().MatchString(strings.NewReplacer(" ", "", "_", "", "-", "").Replace(text))
}

func isColumnName(word string) bool { return slices.Contains(columnNames, strings.ToLower(word)) }

// isChoice reports whether the user has named the column with this text.
func (r *Reader) isChoice(text string) bool {
	return text != "" && strings.EqualFold(text, r.choice) && !isDigits(text)
}
