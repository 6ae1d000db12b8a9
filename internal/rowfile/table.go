package rowfile

import (
	"bufio"
	"bytes"
	"cmp"
	"slices"
	"strings"
)

// table reads the rows below a header.
type table struct {
	dialect Dialect
	records Records
	names   []string
	skip    int // lines up to the end of the header
}

// findTable returns the table whose header has the most known names, or nil if no row has one.
func findTable(start []byte, known []string) (best *table) {
	most := 0
	for _, comma := range []byte(Separators) {
		d := Dialect{Comma: comma}
		r := Records{Lines: &Lines{Text: bufio.NewReaderSize(bytes.NewReader(start), BufferSize)}}

		for rows := 0; rows < HeaderRows && r.Peek(0).Err == nil; {
			record, count := r.PeekRecord(&d)
			lines := r.Consume(max(count, 1))
			if bytes.Contains(record, []byte("://")) { // https://a.example/?sort=id,url is no header
				record = nil
				rows++
			}

			cells, _ := d.Split(record)
			if slices.ContainsFunc(cells, IsFilled) {
				rows++
			}

			names, score := make([]string, len(cells)), 0
			for i, cell := range cells {
				names[i] = Normal(cell)
				if slices.Contains(known, names[i]) {
					score++
				}
			}
			if score > most {
				most = score
				best = &table{dialect: Dialect{Comma: comma}, names: names, skip: lines[len(lines)-1].Number}
			}
		}
	}
	return best
}

// findHeadless returns the table whose first row has one cell for each name, or nil. If several separators
// give such a row, the one that gives the most of them wins.
func findHeadless(start []byte, names []string) (best *table) {
	most := 0
	for _, comma := range []byte(Separators) {
		d := Dialect{Comma: comma}
		count := 0
		for line := range bytes.Lines(start) {
			if cells, _ := d.Split(line); len(cells) >= len(names) && d.CheckWidth(cells, len(names)) == nil {
				count++
			} else if count == 0 {
				break
			}
		}

		if count > most {
			most = count
			best = &table{dialect: Dialect{Comma: comma}, names: names}
		}
	}
	return best
}

func (t *table) next() (Row, error) {
	for {
		first := t.records.Peek(0)
		if first.Err != nil && first.Err != ErrLongLine {
			return Row{}, first.Err
		}

		record, lines := t.records.PeekRecord(&t.dialect)
		cells, err := t.dialect.Split(record)
		if lines == 0 {
			err = cmp.Or(first.Err, ErrOpenQuote)
		}
		if err := cmp.Or(err, t.dialect.CheckWidth(cells, len(t.names))); err != nil {
			t.records.Consume(1) // a stray quote may have joined several rows
			return Row{Line: first.Number, Names: t.names, Fault: err}, nil
		}

		t.records.Consume(lines)
		if !slices.ContainsFunc(cells, IsFilled) || IsRule(record) {
			continue
		}

		row := Row{Line: first.Number, Names: t.names}
		for _, cell := range cells[:min(len(cells), len(t.names))] {
			row.Cells = append(row.Cells, strings.Trim(cell, Spaces))
		}
		return row, nil
	}
}

// IsFilled reports whether a cell has more than spaces.
func IsFilled(cell string) bool { return strings.Trim(cell, Spaces) != "" }

// IsRule reports whether a record is the line that Markdown and database shells draw below a header.
func IsRule(record []byte) bool {
	return len(bytes.TrimLeft(record, "-+|:"+blanks)) == 0 && bytes.Contains(record, []byte("--"))
}
