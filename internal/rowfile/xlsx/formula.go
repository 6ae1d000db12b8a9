package xlsx

import (
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// A cell with the formula HYPERLINK(target, text) stores only the text. So this package
// computes the target, if it is made of texts and cells of the same row, joined by &.

// term is a text, or else the cell in a column.
type term struct {
	text   string
	column int
}

// maxTerms bounds the work for a formula that many rows share.
const maxTerms = 32

var firstTerm = lazy.Regexp(`^\s*(?:"((?:[^"]|"")*)"|\$?([A-Z]+\d+))\s*([&,)])`)

// cutHyperlink returns what follows the opening parenthesis, if a formula starts with a call of
// HYPERLINK.
func cutHyperlink(formula string) (rest string, ok bool) {
	name, rest, _ := strings.Cut(formula, "(")
	return rest, strings.EqualFold(strings.Trim(name, "= "), "HYPERLINK")
}

// hidesTarget reports whether a formula is a call of HYPERLINK with a text. Without one, the
// cell stores the target.
func hidesTarget(formula string) bool {
	rest, ok := cutHyperlink(formula)
	for i, depth, quoted := 0, 0, false; ok && i < len(rest) && depth >= 0; i++ {
		switch c := rest[i]; {
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == ',' && depth == 0:
			return true
		}
	}

	return false
}

// parseHyperlink returns the terms of the target of a formula in a row. It returns nil for any
// other formula.
func parseHyperlink(formula string, row int) (terms []term) {
	rest, ok := cutHyperlink(formula)
	if !ok {
		return nil
	}

	for len(terms) < maxTerms {
		match := firstTerm().FindStringSubmatch(rest)
		if match == nil {
			return nil
		}

		t := term{text: strings.ReplaceAll(match[1], `""`, `"`), column: -1}
		if match[2] != "" {
			at, ok := parsePlace(match[2])
			t.column = at.column
			if !ok || at.row != row {
				return nil
			}
		}

		terms = append(terms, t)
		rest = rest[len(match[0]):]
		if match[3] != "&" {
			return terms
		}
	}

	return nil
}

// target joins the terms. It returns "" if one of them is unknown.
func target(terms []term, cells []Cell) string {
	var joined strings.Builder
	for _, t := range terms {
		if t.column >= 0 && t.column < len(cells) {
			if cells[t.column].Uncomputed || cells[t.column].Converted {
				return ""
			}
			t.text = cells[t.column].Text
		}
		joined.WriteString(t.text)
		if joined.Len() > maxText {
			return ""
		}
	}

	return joined.String()
}
