package rowfile

import (
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// IsFilled reports whether a cell has more than spaces.
func IsFilled(cell string) bool { return strings.Trim(cell, Spaces) != "" }

// LooseCells returns the filled cells of a line whose separator is unknown, and whose quotes may be wrong.
func LooseCells(line []byte) (cells []string) {
	for cell := range strings.FieldsFuncSeq(string(line), func(r rune) bool { return strings.ContainsRune(Separators+`"`, r) }) {
		if IsFilled(cell) {
			cells = append(cells, strings.Trim(cell, Spaces))
		}
	}
	return cells
}

// errorCell matches what spreadsheets show for a formula that has failed, in several languages.
var errorCell = lazy.Regexp(`^(#(N/[ABD]|NV|I/T|YOK|HIÁNYZIK|NENÍ_K_DISPOZICI|GETTING_DATA|Н/Д|[¡¿]?(DIV/0|REF|VALUE|NAME|NUM|NULL|SPILL|CALC|ERROR|FIELD|BLOCKED|BUSY|CONNECT|UNKNOWN|SAKNAS|PUUTTUU|N/D|ARG|ADR|BEZUG|WERT|ZAHL|VALEUR|VALORE?|NOM(E|BRE)?|RIF|WAARDE|VERW|NAAM|ЗНАЧ|ССЫЛКА|ИМЯ)[!?])|(Err|Fehler):\d{3})$`)

// IsError reports whether a cell has the error of a formula, such as #N/A.
func IsError(cell string) bool {
	return cell != "" && (cell[0] == '#' || cell[0] == 'E' || cell[0] == 'F') && errorCell().MatchString(cell)
}
