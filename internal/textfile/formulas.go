package textfile

import (
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// formula matches cells that a spreadsheet evaluates as a formula, and cells that Inert has
// changed.
var formula = lazy.Regexp(`^'*[-=+@＝＋－＠]`)

// IsFormula reports whether Inert would put a ' at the start of the cell.
func IsFormula(cell []byte) bool { return formula().Match(cell) }

// In many locales, spreadsheets split rows at semicolons and ignore quotes in the middle of a cell.
var (
	formulaAfterSemicolon = lazy.Regexp(`;('*[ "]*[-=+@＝＋－＠])`)
	inertAfterSemicolon   = lazy.Regexp(`;'('*[ "]*[-=+@＝＋－＠])`)
)

// Inert protects a CSV cell from being evaluated as a formula by a spreadsheet, see
// https://owasp.org/www-community/attacks/CSV_Injection. It prefixes such a cell with an apostrophe: =1+1
// becomes '=1+1. It also escapes a formula after a semicolon, because some spreadsheets start a new cell
// there. When kgs imports the file, it undoes both.
func Inert(cell string) string {
	if strings.Contains(cell, ";") {
		cell = formulaAfterSemicolon().ReplaceAllString(cell, ";'$1")
	}
	if formula().MatchString(cell) {
		return "'" + cell
	}
	return cell
}

// FromInert removes the ' that Inert puts at the start of a cell.
func FromInert(cell string) string {
	if strings.HasPrefix(cell, "'") && formula().MatchString(cell) {
		return cell[1:]
	}
	return cell
}

// FromInertSemicolons removes the ' that Inert puts after semicolons.
func FromInertSemicolons(cell string) string {
	if !strings.Contains(cell, ";'") {
		return cell
	}
	return inertAfterSemicolon().ReplaceAllString(cell, ";$1")
}

// urlEscape keeps a spreadsheet from reading part of a URL as a formula. Some spreadsheets start a new cell at a
// semicolon, and would evaluate the "=1" in "/a;=1". So an export replaces that semicolon with urlEscape, which gives
// "/a; '=1", and an import changes it back.
//
// The escape contains a space, and no valid URL does. So an import cannot mistake part of a real URL for the escape.
// And a release that does not know the escape refuses the row, instead of importing a wrong URL.
const urlEscape = "; '"

var formulaInURL = lazy.Regexp(`;("*[-=+@＝＋－＠])`)

// InertURL is Inert for a URL.
func InertURL(url string) string {
	if !strings.Contains(url, ";") {
		return url
	}
	return formulaInURL().ReplaceAllString(url, urlEscape+"$1")
}

var inertInURL = lazy.Regexp(urlEscape + `("*[-=+@＝＋－＠])`)

// FromInertURL undoes InertURL.
func FromInertURL(cell string) string {
	if !strings.Contains(cell, urlEscape) {
		return cell
	}
	return inertInURL().ReplaceAllString(cell, ";$1")
}
