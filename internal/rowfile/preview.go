package rowfile

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
)

// Preview has the lines at the start of a text, without blank ones.
type Preview struct {
	Lines      [][]byte
	Separators string // those that the text may have

	// A spreadsheet that expects semicolons opens a file with commas as one column. If any row has two
	// more cells, it saves each line with ";;" at its end, as in "alias,url;;". That is padding.
	Padding string // which FindHeader has removed from Lines

	numbers []int // of Lines
}

// NewPreview returns the preview of a result of Lines.SkipBlank. The first line has the given number.
func NewPreview(start []byte, number int) *Preview {
	p := &Preview{Separators: Separators}
	for line := range bytes.Lines(start) {
		p.add(withoutMarks(line), number)
		number++
	}

	if sep, found := bytes.CutPrefix(p.Lines[0], []byte("sep=")); found && len(sep) == 1 && len(p.Lines) > 1 { // written by Excel
		p.Separators = string(sep)
		p.Lines = p.Lines[1:]
		p.numbers = p.numbers[1:]
	}
	return p
}

func (p *Preview) add(line []byte, number int) {
	if line = bytes.TrimRight(line, blanks); len(line) > 0 {
		p.Lines = append(p.Lines, line)
		p.numbers = append(p.numbers, number)
	}
}

// Number returns the number that Lines[i] has in the file.
func (p *Preview) Number(i int) int { return p.numbers[i] }

// lateJSON returns the number of the line in which JSON starts below other text, such as a comment, or 0.
func (p *Preview) lateJSON() int {
	for i := 1; i < min(len(p.Lines), HeaderRows); i++ {
		if !IsJSON(bytes.Join(p.Lines[i:min(i+2, len(p.Lines))], nil)) { // indented JSON has only a bracket in its first line
			continue
		}

		// A cell of a table may be JSON too, but other cells follow it.
		text := bytes.Join(p.Lines[i:], []byte("\n"))
		decoder := json.NewDecoder(bytes.NewReader(text))
		err := decoder.Decode(new(json.RawMessage))
		if rest := text[decoder.InputOffset():]; err == io.ErrUnexpectedEOF || err == nil && (len(rest) == 0 || rest[0] == '\n') {
			return p.numbers[i]
		}
	}
	return 0
}

// rows returns the table rows from a line on. A quoted cell can span several lines.
func (p *Preview) rows(from int, comma byte) (rows [][]byte) {
	for i := from; i < len(p.Lines); i++ {
		last := p.rowEnd(i, comma)
		rows = append(rows, bytes.Join(p.Lines[i:last+1], []byte("\n")))
		i = last
	}
	return rows
}

// rowEnd returns the last line of the row that starts in a line.
func (p *Preview) rowEnd(first int, comma byte) int {
	quotes := quoting{comma: comma}
	for last := first; last < len(p.Lines); last++ {
		if !quotes.feed(p.Lines[last]) {
			return last
		}
	}
	return first // a stray quote: the line is a row of its own
}

// Below returns the rows below a header.
func (p *Preview) Below(h *Header) [][]byte {
	rows := p.rows(h.last+1, h.Comma)
	if h.IsWrapped {
		for i, row := range rows {
			rows[i] = Unquoted(row)
		}
	}
	return rows
}

// paddingOf returns the separators of another kind than its own with which the header row ends. h may be nil.
func (p *Preview) paddingOf(h *Header, v Vocabulary) string {
	if h != nil {
		line := p.Lines[h.last]
		names := bytes.TrimRight(line, strings.ReplaceAll(Separators, string(h.Comma), ""))
		if len(names) < len(line) && len(bytes.Trim(names, blanks)) > 0 {
			return string(line[len(names):])
		}
		if h.isSure() {
			return ""
		}
	}

	// A spreadsheet that quotes all text writes "alias,url";;. A title such as "Links, May" is no header: it has
	// only one known name, and a space after its comma.
	for _, line := range p.Lines[:min(len(p.Lines), HeaderRows)] {
		cell := bytes.TrimRight(line, Separators)
		c := p.asHeader(cell, v, nil)
		if c == nil || c.Known == 0 || !c.IsWrapped || c.isData {
			continue
		}

		if isTitle := c.Known == 1 && bytes.Contains(cell, []byte{c.Comma, ' '}); !isTitle {
			return string(line[len(cell):])
		}
	}
	return ""
}

// removePadding also removes the lines that have nothing else.
func (p *Preview) removePadding() {
	lines, numbers := p.Lines, p.numbers
	p.Lines, p.numbers = nil, nil
	for i, line := range lines {
		p.add(withoutPadding(line, p.Padding), numbers[i])
	}
}

// withoutPadding returns a line without the ending that it shares with padding, but with its line
// ending. A row that has a semicolon of its own lacks one in its padding.
func withoutPadding(line []byte, padding string) []byte {
	text := bytes.TrimRight(line, blanks)
	end := len(text)
	for at := len(padding) - 1; at >= 0 && end > 0 && text[end-1] == padding[at]; at-- {
		end--
	}

	if end == len(text) {
		return line
	}
	return append(text[:end:end], line[len(text):]...)
}
