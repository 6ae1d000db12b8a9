package rowfile

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Vocabulary is what the search for a header needs to know about the subject of a file.
type Vocabulary struct {
	// Meanings returns what each cell of a row would mean in the header.
	Meanings func(cells []string) []Meaning
	// IsData reports whether a row contains what the file is about, such as a URL.
	IsData func(row []byte) bool
	// IsValue reports whether a cell is that value itself, and not a text that mentions one.
	IsValue func(cell string) bool
}

// Meaning is a set of facts about a cell.
type Meaning int

const (
	Known  Meaning = 1 << iota // the caller reads a column of this name
	Main                       // the caller needs that column
	Chosen                     // the name proves that its row is the header, as one does that the user has given
	Risky                      // the name suggests that its column must not be skipped
	Data                       // the cell is data, whatever the rest of its row is
)

// Header is a row at the start of a table, read as its header.
type Header struct {
	Comma     byte
	Names     []string // as they are written
	Text      []byte   // the row, on one line
	IsWrapped bool     // the row is quoted as a single cell
	Line, End int      // the numbers of its first and last line
	Width     int      // see widthOf
	Known     int      // the number of known names

	last       int // the index of End in the preview
	meanings   []Meaning
	covers     int // its width in the columns that the rows with data fill
	isData     bool
	belowBlank bool
	above      []*Header // the rows that a reader skips
}

// Has reports whether any name has one of some meanings.
func (h *Header) Has(m Meaning) bool {
	return slices.ContainsFunc(h.meanings, func(own Meaning) bool { return own&m != 0 })
}

// isSure reports whether the names alone show that a row is a header.
func (h *Header) isSure() bool { return h.Has(Chosen) || h.Known > 1 || h.covers > 1 && h.Has(Main) }

// rank orders rows. Each member counts only if those before it are equal.
type rank struct {
	known   int // 0 for a single name, because a title or a cell can be "Links"
	covers  int
	meaning Meaning // Main, Known, or none
	width   int
}

func (r rank) exceeds(other rank) bool {
	return cmp.Or(r.known-other.known, r.covers-other.covers, int(r.meaning-other.meaning), r.width-other.width) > 0
}

func (h *Header) rank() rank {
	r := rank{covers: h.covers, width: h.Width}
	if h.isData { // its words are values
		return r
	}

	if h.Has(Chosen) {
		r.known = MaxLine + h.Known // more than a row has cells
	} else if h.Known > 1 {
		r.known = h.Known
	}

	if h.Has(Main) {
		r.meaning = Main
	} else if h.Has(Known | Risky) {
		r.meaning = Known
	}
	return r
}

// FindHeader returns the table's header, or nil if there is none. Among the lines above the first data row, it chooses
// the line with the most known column names, which are the names in v. Failing that, it chooses the first line that is
// as wide as the table. If that line has no known name, the caller must decide whether it is really a header, or just a
// title above a plain list.
//
// The lines above the header are not read as rows. So if one of them could be data, FindHeader returns an error
// rather than lose that line.
func (p *Preview) FindHeader(v Vocabulary) (*Header, error) {
	if line := p.lateJSON(); line > 0 {
		return nil, fmt.Errorf("line %d: the JSON starts here: remove the text before it", line)
	}

	header, err := p.bestRow(v)
	p.Padding = p.paddingOf(header, v)
	if p.Padding == "" || err != nil {
		return header, err
	}

	p.removePadding()
	return p.bestRow(v)
}

func (p *Preview) bestRow(v Vocabulary) (header *Header, err error) {
	filled := p.filledColumns(v)
	var lines []*Header
	for next := 0; next < len(p.Lines) && len(lines) < HeaderRows; {
		var row *Header
		row, next = p.rowAt(next, v, filled)
		if row != nil {
			lines = append(lines, row)
		}
	}
	top, first := v.aboveRows(lines, false)

	var best rank // the highest of all lines, including those with data
	for i, row := range top {
		row.above = top[:i]
		row.belowBlank = i > 0 && row.Line > top[i-1].End+1

		// "Links" is a title above a row that splits like the data, even if the data leaves its other cells empty.
		isBelowTitle := header != nil && len(header.Names) == 1 && !header.isSure() && p.splitsLike(row, v)

		if r := row.rank(); r.exceeds(best) || isBelowTitle {
			best = r
			if !row.isData {
				header = row
			}
		}
	}
	return header, p.checkHeader(header, first, v, filled)
}

// aboveRows returns the lines at the top of a file that could not be rows, and the first line that could, or nil.
// Only the former can be a title or the header. A title may mention data, unless isStrict is set or names precede it.
func (v Vocabulary) aboveRows(lines []*Header, isStrict bool) (top []*Header, first *Header) {
	none := FirstHeader{Vocabulary: v, Main: MaxLine} // finds names that padding hides
	for i, line := range lines {
		if line.isData && isStrict || v.couldBeRow(line) {
			return lines[:i], line
		}
		isStrict = isStrict || !line.isData && (line.isSure() || none.namesColumns(LooseCells(line.Text)))
	}
	return lines, nil
}

// splitsLike reports whether a row has several names, and the rows with data below it all have as many cells.
func (p *Preview) splitsLike(h *Header, v Vocabulary) bool {
	rows := slices.DeleteFunc(p.Below(h), func(row []byte) bool { return !v.IsData(row) })
	d := Dialect{Comma: h.Comma}
	return h.Width > 1 && len(rows) > 0 && !slices.ContainsFunc(rows, func(row []byte) bool {
		cells, _ := d.Split(row)
		return len(cells) != len(h.Names)
	})
}

// rowAt returns the row that starts in a line, or nil if it is empty or malformed, and the line after it.
func (p *Preview) rowAt(first int, v Vocabulary, filled map[byte]map[int]bool) (row *Header, next int) {
	last := p.lastOfRow(first)

	// Spreadsheets keep the line breaks in names, within quotes.
	row = p.asHeader(bytes.Join(p.Lines[first:last+1], []byte(" ")), v, filled)
	if row != nil {
		start := p.Lines[first] // a stray quote may have joined a row to a header below it
		row.isData = row.isData || last > first && v.IsData(start) && v.couldBeRow(&Header{Text: start, isData: true})
		row.last = last
		row.Line = p.numbers[first]
		row.End = p.numbers[last]
	}
	return row, last + 1
}

// lastOfRow is rowEnd for a row whose separator is unknown.
func (p *Preview) lastOfRow(first int) (last int) {
	for _, comma := range []byte(p.Separators) {
		last = max(last, p.rowEnd(first, comma))
	}
	return last
}

// asHeader splits a row at the separator that ranks it highest. It returns nil if the row is empty or malformed.
func (p *Preview) asHeader(line []byte, v Vocabulary, filled map[byte]map[int]bool) (best *Header) {
	if len(bytes.Trim(line, p.Separators+`"`+Spaces)) == 0 {
		return nil
	}

	text := Unquoted(line)
	for _, comma := range []byte(p.Separators) {
		names, err := (&Dialect{Comma: comma}).Split(text)
		if err != nil || len(names) == 0 {
			continue
		}

		h := &Header{
			Comma:     comma,
			Names:     names,
			Text:      text,
			IsWrapped: len(text) < len(line) && len(names) > 1,
			Width:     widthOf(names, nil),
			covers:    widthOf(names, filled[comma]),
			meanings:  v.Meanings(names),
		}
		for _, m := range h.meanings {
			if m&Known != 0 {
				h.Known++
			}
		}

		if best == nil || h.rank().exceeds(best.rank()) {
			best = h
		}
	}

	if best != nil { // among known names, one may mention a URL
		best.isData = v.IsData(text) && (best.Known < 2 || best.Has(Data))
	}
	return best
}

// filledColumns returns for each separator the columns in which a row with data has a value.
func (p *Preview) filledColumns(v Vocabulary) map[byte]map[int]bool {
	filled := map[byte]map[int]bool{}
	for _, comma := range []byte(p.Separators) {
		filled[comma] = map[int]bool{}
		d := Dialect{Comma: comma}
		for _, row := range p.rows(0, comma) {
			if !v.IsData(row) {
				continue
			}

			cells, _ := d.Split(Unquoted(row))
			for i, cell := range cells {
				if IsFilled(cell) {
					filled[comma][i] = true
				}
			}
		}
	}
	return filled
}

// widthOf returns the width of a row, which is the number of its filled cells. If the set "columns" is not empty, only
// cells in those columns count. There are two special cases:
//
//   - A cell that ends with a colon and is followed by a value is a label, and does not count. The row "Website:",
//     "example.com" has width 1.
//   - If several cells are filled, an empty first cell counts too, because a column of row numbers often has no name in
//     the header. The row "", "url", "title" has width 3.
func widthOf(cells []string, columns map[int]bool) (width int) {
	counts := func(column int) bool { return len(columns) == 0 || columns[column] }
	beforeValue := false
	for i, cell := range slices.Backward(cells) {
		cell = strings.Trim(cell, Spaces)
		if cell == "" {
			continue
		}

		hasColon := strings.HasSuffix(cell, ":")
		if counts(i) && !(hasColon && beforeValue) {
			width++
		}
		beforeValue = !hasColon
	}

	if width > 1 && counts(0) && !IsFilled(cells[0]) {
		width++
	}
	return width
}

// SkipsCells reports whether a line above the header has data, or several cells.
func (h *Header) SkipsCells() bool {
	return slices.ContainsFunc(h.above, func(row *Header) bool { return row.isData || row.Width > 1 })
}

// Rival returns a skipped line that could be the header too, and gives a meaning to a column that h leaves open.
// It returns nil if there is none.
func (h *Header) Rival() *Header {
	if h.Has(Chosen) {
		return nil
	}

	for _, other := range h.above {
		mayBeHeader := other.covers >= h.covers || other.covers > 1 && other.Known >= h.Known && !h.belowBlank
		if other.Width > 1 && mayBeHeader && other.addsMeaningTo(h) {
			return other
		}
	}
	return nil
}

// addsMeaningTo reports whether a row names a column that the header leaves open.
func (h *Header) addsMeaningTo(header *Header) bool {
	// A narrower row is a title, so only a risky name is a reason to ask.
	isTitle := h.covers < header.covers

	for i, m := range h.meanings {
		var own Meaning
		if i < len(header.meanings) {
			own = header.meanings[i]
		}

		saysMore := own&Known == 0 && (m&Known != 0 || m&^own&Risky != 0)
		if saysMore && (!isTitle || m&Risky != 0) {
			return true
		}
	}
	return false
}
