package linkfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// layout reads the links in a table, by what Open has determined from its start.
type layout struct {
	rowfile.Table
	*columns
	m         *mapping
	headerRow []byte // nil if there is none
	firstLine int    // the number of the line after the header, or of the first row
}

var errCutURL = errors.New("the URL contains a comma, so it needs quotes around it")

func (t *layout) next() record {
	in, err := t.Next(t.cells)
	r := record{line: in.Line, source: t.withoutReason(bytes.TrimRight(in.Text, "\r\n")), fault: in.Fault, err: err}
	r.columns, r.cells = t.columns, in.Cells
	return r
}

func (t *layout) convert(r record, row *Row) {
	t.m.convert(t.columns, r.cells, row)
	if row.Fault == nil && t.isPadded(r, row.Link.URL) {
		row.Link, row.Fault = client.NewLink{}, errPadded
	}
	if row.Fault == nil && t.endsWithSeparator(row.Source) {
		t.m.count(row.Line, noteTrimmed)
	}
}

var (
	errPadded = errors.New("the row ends with separators or spaces that would become a part of its last cell: remove them, or move them inside quotes")
	// paddedEnd matches empty cells of another separator, as in sale,https://example.com/a;; and what follows a closing quote.
	paddedEnd = lazy.Regexp(`(;;|,,)\s*$|(?:^|[,;\t|]) *"[^"]*(")[\s,;]+$`)
)

// isPadded reports whether the end of a line has changed the link, whose URL is target.
func (t *layout) isPadded(r record, target string) bool {
	last := len(r.cells) - 1
	field, cell := t.fields[last], strings.TrimRight(r.cells[last], spaces)
	if field == fieldURL { // it may be trimmed
		cell = target
	}

	isHarmless := t.Plain || field == "" || field == fieldTags && !strings.Contains(cell, `"`)
	if isHarmless || strings.TrimRight(cell, `,;"`) == cell {
		return false
	}

	end := paddedEnd().FindSubmatch(r.source)
	return end != nil && (end[2] != nil && strings.Contains(cell, `"`) || end[1] != nil && strings.HasSuffix(cell, string(end[1])))
}

// cells returns the cells of a record, at most one for each column, or nil if it is blank.
func (t *layout) cells(whole []byte) ([]string, error) {
	record := t.withoutReason(whole)
	cells, err := t.Cells(record)
	if cells == nil {
		return nil, err
	}

	// In a table of one column, a URL may have commas without being quoted.
	if len(t.fields) == 1 && len(cells) > 1 {
		line := string(bytes.TrimRight(record, "\r\n"))
		if cellsIn(line, t.Comma) == 0 && line[0] != '"' {
			if t.endsWithSeparator(record) {
				line = strings.TrimRight(line, string(t.Comma)+blanks)
			}
			return []string{line}, nil
		}
	}

	if len(cells) == 1 && t.hasOtherComma(record) {
		return nil, t.otherCommaError()
	}
	cells, err = t.Fit(record, cells, len(t.fields))
	if err != nil {
		return nil, err
	}

	// A file of rejected rows ends every line, so there only the reason shows that a row was cut.
	reason := whole[:len(whole)-len(record)]
	if len(cells) < len(t.fields) && bytes.Contains(reason, []byte(rowfile.ErrCutOff.Error())) {
		return nil, rowfile.ErrCutOff
	}

	at := t.column(fieldURL)
	if t.Comma == ',' && at+1 < len(cells) && isCut(cells[at], cells[at+1]) {
		return nil, errCutURL
	}
	return cells, nil
}

// endsWithSeparator reports whether a record of a table with one column ends with a separator outside
// quotes. That is probably an empty cell, but might belong to the URL.
func (t *layout) endsWithSeparator(record []byte) bool {
	return t.pasted && len(t.fields) == 1 && bytes.HasSuffix(bytes.TrimRight(record, blanks), []byte{t.Comma})
}

// hasOtherComma reports whether a row has another separator than the header.
func (t *layout) hasOtherComma(row []byte) bool {
	line := string(bytes.TrimRight(row, blanks))
	return len(t.fields) > 1 && slices.ContainsFunc([]byte(rowfile.Separators), func(c byte) bool {
		return c != t.Comma && cellsIn(line, c) == 2
	})
}

func (t *layout) otherCommaError() error {
	return fmt.Errorf("the row uses another separator than the header, %q", t.Comma)
}

// isCut reports whether two cells are one URL that contains a comma, between coordinates or in
// a parameter.
func isCut(target, next string) bool {
	if strings.Contains(target, ",") { // so it had quotes around it
		return false
	}
	return (strings.Contains(next, "=") || strings.Contains(target, "@")) && cutURL().MatchString(target+","+next)
}

var cutURL = lazy.Regexp(`^[^,]*(@-?\d+\.\d+,-?\d+\.\d|\?[^,]*,[^ &=]*&[\w.-]+=)`)

func (t *layout) Header() []byte {
	header := t.headerRow
	if header == nil {
		header = bytes.TrimSuffix(textfile.CSVLine(t.Comma, t.names...), []byte("\n"))
	}
	return t.prefixed(reasonColumn, header)
}

// Reject puts the reason into the first column, which exists in rows of any length.
func (t *layout) Reject(row Row, reason string) []byte {
	return t.prefixed(textfile.Inert(reason), inertRow(row.Source, t.Comma, t.product.inert || t.rejected))
}

func (t *layout) prefixed(cell string, rest []byte) []byte {
	line := textfile.CSVLine(t.Comma, cell, "")
	return append(append(line[:len(line)-1], rest...), '\n')
}

// withoutReason returns a record without the reason for which it was rejected.
func (t *layout) withoutReason(record []byte) []byte {
	if !t.rejected {
		return record
	}
	return record[rowfile.FieldEnd(record, t.Comma):]
}
