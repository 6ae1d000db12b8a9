package rowfile

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// gridSeparators are Separators in another order, and the one of tables that are drawn with box characters.
const gridSeparators = "\t|;,│"

// Shape is how the lines of a table without known names are split. The zero value is a list with one value per line.
type Shape struct {
	Separator rune
	Rows      [][]string // of the lines that have shown the shape, those that are as wide as most
	First     int        // index of the first column: 1 if a frame begins each row, as in the output of mysql
}

// FindShape returns the separator that splits most lines into the same number of cells, if there is one.
func FindShape(lines []GridLine) (best Shape, ok bool) {
	bestScore := 0
	for _, separator := range gridSeparators {
		s := Shape{Separator: separator}
		rowsByWidth := map[int]int{}
		width := 0
		for _, line := range lines {
			if row := line.Cells(separator); len(row) > 1 {
				s.Rows = append(s.Rows, row)
				rowsByWidth[len(row)]++
				if rowsByWidth[len(row)] > rowsByWidth[width] {
					width = len(row)
				}
			}
		}

		s.Rows = slices.DeleteFunc(s.Rows, func(row []string) bool { return len(row) != width })
		score := len(s.Rows)
		if 2*score <= len(lines) {
			continue
		}

		// Without a frame, a row starts with a bar if its first cell is empty.
		isFramed := slices.ContainsFunc(lines, func(l GridLine) bool {
			return l.isUnderlined || strings.HasPrefix(l.Text, string(separator)+" ")
		})
		if (separator == '|' || separator == '│') && isFramed && !s.hasContent(0) && !s.hasContent(width-1) {
			s.First = 1
		}

		if len(s.Columns()) > 1 { // a separator between values beats one that only ends the lines
			score += len(lines)
		}
		if score > bestScore {
			best, bestScore = s, score
		}
	}
	return best, bestScore > 0
}

// Width returns the number of cells in a row.
func (s Shape) Width() int { return len(s.Rows[0]) }

// Columns returns the indexes of the columns that have content.
func (s Shape) Columns() (indexes []int) {
	for column := range s.Width() {
		if s.hasContent(column) {
			indexes = append(indexes, column)
		}
	}
	return indexes
}

func (s Shape) hasContent(column int) bool {
	return slices.ContainsFunc(s.Rows, func(row []string) bool { return row[column] != "" })
}

// Cell returns a cell of a line. If the line does not fit the columns, it returns the whole line.
func (s Shape) Cell(l GridLine, column int) (text string, fits bool) {
	if s.Separator == 0 {
		return l.Value(), true
	}
	if cells := l.Cells(s.Separator); len(cells) == s.Width() {
		return cells[column], true
	}
	return strings.TrimFunc(l.Text, isBlank), false
}

// HasSeveralValues reports whether more than one cell of a line is filled.
func (s Shape) HasSeveralValues(l GridLine) bool {
	return len(slices.DeleteFunc(l.Cells(s.Separator), func(cell string) bool { return cell == "" })) > 1
}

// namesIn returns the cells of a line that may be a header, which may be padded or have another separator.
func (s Shape) namesIn(l GridLine) []string {
	l.Text = strings.TrimRight(l.Text, Filler)
	if cells := l.Cells(s.Separator); len(cells) > 1 {
		return cells
	}
	return LooseCells([]byte(l.Text))
}

// Value returns a line as a single value, without the empty cells around it.
func (l GridLine) Value() string {
	if l.Text != "" && isAlphanumeric(l.Text[0]) && isAlphanumeric(l.Text[len(l.Text)-1]) { // as in most lines of a list
		return l.Text
	}
	return unwrap(strings.TrimFunc(l.Text, func(c rune) bool { return strings.ContainsRune(gridSeparators, c) || isWrapping(c) }))
}

// Cells returns the values of a row. Unlike Dialect.Split it never fails, so that every line can be reported by
// its width.
func (l GridLine) Cells(separator rune) (cells []string) {
	start, isQuoted := 0, false
	for i, c := range l.Text {
		switch {
		case c == '"' && strings.HasPrefix(strings.TrimLeft(l.Text[start:], " ="), `"`):
			isQuoted = !isQuoted
		case c == separator && !isQuoted:
			cells = append(cells, unwrap(l.Text[start:i]))
			start = i + utf8.RuneLen(separator)
		}
	}
	return append(cells, unwrap(l.Text[start:]))
}

// isBlank reports whether c is a space or an invisible character, such as a byte-order mark and the end-of-file mark
// of DOS.
func isBlank(c rune) bool {
	return unicode.IsSpace(c) || c == '\x1a' || c > unicode.MaxASCII && unicode.Is(unicode.Cf, c)
}

// isWrapping reports whether c can be around a value.
func isWrapping(c rune) bool { return isBlank(c) || strings.ContainsRune(`"'“”„‘’`, c) }

// unwrap returns the value of a cell, without blanks and quotes. Spreadsheets keep the zeros of
// '0123 and ="0123".
func unwrap(cell string) string {
	cell = strings.TrimFunc(cell, isWrapping)
	if strings.HasPrefix(cell, `="`) {
		return strings.TrimFunc(cell[1:], isWrapping)
	}
	return cell
}

func isAlphanumeric(b byte) bool {
	return '0' <= b && b <= '9' || 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z'
}
