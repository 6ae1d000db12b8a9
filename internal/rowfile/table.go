package rowfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The faults of a row.
var (
	ErrOpenQuote   = fmt.Errorf(`a quote is opened and not closed within %d bytes: a quote in a cell is doubled, as ""`, MaxLine)
	ErrCutOff      = errors.New("the file is cut off here: the last line has no end and too few cells; if it is complete, end it with the separators that are missing")
	errStrayQuotes = errors.New(`a quote in this row is closed in a later line that could be a row too: a quote in a cell is doubled, as ""`)
	errLineBreak   = errors.New("a line break of another kind is in the row")
)

// Table reads the records of a table. The caller sets the exported fields, and then calls Start.
type Table struct {
	Dialect
	FirstHeader
	Width     int    // the number of columns
	IsWrapped bool   // each row is quoted as a single cell
	Padding   string // see Preview

	records Records
}

// Record is a row of a table that is not blank.
type Record struct {
	Line  int    // on which it begins
	Text  []byte // with its line end
	Cells []string
	Fault error // why it has no cells; the next records can still be read
}

// Start makes the table read from the line with this number on, which must be in the preview or follow it.
func (t *Table) Start(lines *Lines, number int) {
	lines.SkipTo(number)
	t.records = Records{Lines: lines, clean: t.clean}
}

// Next returns the next record, or io.EOF. cellsOf works like Cells, and may refuse more. The cells are valid
// until the next call.
func (t *Table) Next(cellsOf func(record []byte) ([]string, error)) (Record, error) {
	for {
		first := t.records.Peek(0)
		if first.Err != nil && first.Err != ErrLongLine {
			return Record{}, first.Err
		}

		r := Record{Line: first.Number}
		text, count := t.records.PeekRecord(&t.Dialect)
		if count == 0 {
			r.Fault = cmp.Or(first.Err, ErrOpenQuote)
		} else {
			r.Cells, r.Fault = cellsOf(text)
		}
		if r.Fault == nil && count > 1 && t.spansRows(text, r.Cells) {
			r.Cells, r.Fault = nil, errStrayQuotes
		}

		// A stray quote may have joined several records. So a fault costs only the first line.
		if r.Fault != nil {
			text, count = first.Text, 1
		}

		r.Text = text
		t.records.Consume(count)
		if r.Fault == nil && r.Cells == nil {
			continue
		}
		if t.IsData(r.Text) {
			return r, nil
		}
		if isHeader, err := t.IsRepeatedBy(r.Line, r.Text, r.Cells); !isHeader {
			return r, err
		}
	}
}

// spansRows reports whether a record of several lines has swallowed a row, as between two ditto marks. That is so if
// a line has a value in the main column, unless it is the line with the record's own value, or if a line is
// a header.
func (t *Table) spansRows(record []byte, cells []string) bool {
	own := strings.Count(strings.Join(cells[:min(t.Main, len(cells))], ""), "\n")
	for i, line := range slices.Collect(strings.Lines(string(record))) {
		if names := LooseCells([]byte(line)); i != own && len(names) >= t.Width && t.namesColumns(names) {
			return true
		}

		parts := strings.Split(line, string(t.Comma))
		if i == own || t.Main >= len(parts) {
			continue
		}

		// A row may lack its last cells. But a short line that ends the quotes right after a value is a note.
		isRow := len(parts) >= t.Width || len(parts) > 1 && !bytes.Contains(Unquoted([]byte(parts[t.Main])), []byte(`"`))
		if value := strings.Trim(parts[t.Main], Spaces+`"`); isRow && value != "" && t.IsValue(value) {
			return true
		}
	}
	return false
}

// Cells returns the cells of a record, or nil if it is blank or only a rule.
func (t *Table) Cells(record []byte) ([]string, error) {
	text := bytes.TrimRight(record, "\r\n")
	if !t.Plain && bytes.IndexByte(text, '\r') >= 0 && bytes.IndexByte(text, '"') < 0 {
		return nil, errLineBreak
	}

	cells, err := t.Split(record)
	if err != nil || !slices.ContainsFunc(cells, IsFilled) || isRule(record) {
		return nil, err
	}
	return cells, nil
}

// Fit returns at most width cells, and refuses a record that does not fit that many columns. Spreadsheets omit
// empty cells at the end of a row, or write additional ones.
func (t *Table) Fit(record []byte, cells []string, width int) ([]string, error) {
	switch {
	case len(cells) > width && slices.ContainsFunc(cells[width:], IsFilled):
		return nil, fmt.Errorf("%d cells, but the header has %d: a cell that contains %q needs quotes around it", len(cells), width, t.Comma)
	case len(cells) < width && !bytes.HasSuffix(record, []byte("\n")):
		return nil, ErrCutOff
	}
	return cells[:min(len(cells), width)], nil
}

// clean removes the padding of a line, and repairs a row that is quoted as a single cell: "a;b;c" becomes a;b;c. That happens if a spreadsheet did not
// recognize the separator when it opened the file, and so put each row into one cell. When it saves the file, the
// spreadsheet quotes either all rows, or only the rows that contain a quote or the spreadsheet's own separator.
//
// In a comma-separated file, the row "a,b" may instead be a single URL that contains a comma. So clean leaves that
// row alone, unless the header is quoted as a single cell too.
func (t *Table) clean(line []byte) []byte {
	line = withoutPadding(line, t.Padding)
	row := Unquoted(line)
	if len(row) == len(line) || t.Width < 2 || !t.IsWrapped && t.Comma == ',' && !bytes.ContainsAny(row, `";`) {
		return line
	}
	if cells, err := t.Split(row); err != nil || !t.IsWrapped && len(cells) != t.Width {
		return line
	}
	return row
}

// isRule reports whether a record is the line that Markdown and database shells draw below a header.
func isRule(record []byte) bool {
	return len(bytes.TrimLeft(record, "-+|:"+blanks)) == 0 && bytes.Contains(record, []byte("--"))
}
