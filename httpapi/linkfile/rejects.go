package linkfile

import (
	"bytes"
	"fmt"
	"io"

	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// Rejects writes refused rows in the format of their file, each with its reason. Open reads the
// result like the original file, and ignores the reasons.
type Rejects struct {
	source source
	w      io.Writer
	begun  bool
	last   []byte // the row written last
	line   int
}

// Rejects returns a writer of the refused rows of f. It writes nothing to w before the first
// row. Another goroutine may call Next meanwhile.
func (f *File) Rejects(w io.Writer) *Rejects { return &Rejects{source: f.source, w: w} }

// Add writes a row. reason has one line. If several links of a row are
// refused, it writes the row once.
func (r *Rejects) Add(row Row, reason string) error {
	if row.Link.Alias != "" && row.Line == r.line && bytes.Equal(row.Source, r.last) {
		return nil
	}
	r.line, r.last = row.Line, row.Source
	var text []byte
	if !r.begun {
		text, r.begun = r.source.Header(), true
	}
	_, err := r.w.Write(append(text, r.source.Reject(row, fmt.Sprintf("line %d: %s", row.Line, reason))...))
	return err
}

// Extension returns .csv or .jsonl, for the name of the file.
func (r *Rejects) Extension() string {
	if r.source.Header() == nil {
		return ".jsonl"
	}
	return ".csv"
}

// inertRow escapes the cells of a rejected row that a spreadsheet would evaluate as formulas: =1+1 becomes '=1+1.
// People open the file of rejected rows in a spreadsheet to correct it. So a cell needs escaping even if it was
// harmless text in the original list or workbook.
//
// The parameter "marked" says that the cells may have been escaped already. A cell that starts with an apostrophe then
// gets no second one.
//
// inertRow also quotes the cells that a spreadsheet would split, see textfile.CSVLine. It does not between tabs, where
// quotes may have no meaning, nor in a row of one cell, whose fault may be its separator.
func inertRow(record []byte, comma byte, marked bool) []byte {
	mayQuote := comma != '\t' && rowfile.FieldEnd(record, comma) < len(record)

	var row []byte
	for len(record) > 0 {
		field := record[:rowfile.FieldEnd(record, comma)]
		record = record[len(field):]
		if cell := bytes.TrimSuffix(field, []byte{comma}); mayQuote && bytes.ContainsAny(cell, ",;\t") && !bytes.ContainsAny(cell, "\"\r") {
			field = fmt.Appendf(nil, `"%s"%s`, cell, field[len(cell):])
		}

		if field[0] == '"' {
			row, field = append(row, '"'), field[1:]
		}
		if textfile.IsFormula(field) && !(marked && field[0] == '\'') {
			row = append(row, '\'')
		}
		row = append(row, field...)
	}
	return row
}
