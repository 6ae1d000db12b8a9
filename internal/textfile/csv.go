package textfile

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// CSVLine returns the cells as a line of CSV. Unlike encoding/csv, it quotes every cell with a comma,
// a semicolon or a tab, because LibreOffice splits a row at all three by default.
func CSVLine(comma byte, cells ...string) []byte {
	size := len(cells)
	for _, cell := range cells {
		size += len(cell)
	}

	line := make([]byte, 0, size)
	for i, cell := range cells {
		if i > 0 {
			line = append(line, comma)
		}
		if needsQuotes(cell, comma) {
			cell = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
		line = append(line, cell...)
	}
	return append(line, '\n')
}

func needsQuotes(cell string, comma byte) bool {
	first, _ := utf8.DecodeRuneInString(cell)
	return unicode.IsSpace(first) || strings.ContainsAny(cell, ",;\t\"\r\n") || strings.IndexByte(cell, comma) >= 0
}
