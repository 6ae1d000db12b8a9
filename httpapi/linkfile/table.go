package linkfile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// layout is what Open determines about a table from its start.
type layout struct {
	rowfile.Dialect
	*columns
	headerRow []byte // nil if there is none
	reasons   bool   // the file contains rejected rows; columns does not include the reason
	wrapped   bool   // each row is quoted as a single cell
	padding   string // at the end of the header and of the rows, such as ";;"
}

// tableRows reads the links in the records of a table.
type tableRows struct {
	layout
	m       *mapping
	records rowfile.Records
	padded  *tableRows // converts each record again with its padding, for the idempotency key; or nil
}

var (
	errCutOff    = errors.New("the file is cut off here: the last line has no end and too few cells; if it is complete, end it with the separators that are missing")
	errEmptyRow  = errors.New("the row is empty")
	errCutURL    = errors.New("the URL contains a comma, so it needs quotes around it")
	errLineBreak = errors.New("a line break of another kind is in the row")
)

func (t *tableRows) next() (Row, error) {
	for {
		row, err := t.nextRecord()
		if err != nil || row.Fault != errEmptyRow {
			return row, err
		}
	}
}

// nextRecord returns the next record, which may be empty.
func (t *tableRows) nextRecord() (Row, error) {
	first := t.records.Peek(0)
	if first.Err != nil && first.Err != rowfile.ErrLongLine {
		return Row{}, first.Err
	}

	row := Row{Line: first.Number, Fault: first.Err}
	if first.Err == nil {
		record, lines := t.records.PeekRecord(&t.Dialect)
		cells, err := t.cells(record)
		row.Fault = err
		if lines == 0 {
			row.Fault = rowfile.ErrOpenQuote
		} else if err == nil || err == errEmptyRow || lines == 1 {
			row.Source = t.withoutReason(record)
			recordLines := t.records.Consume(lines)
			if err == nil {
				t.m.convert(t.columns, cells, &row)
			}
			if t.padded != nil {
				t.padded.identify(&row, recordLines, cells)
			}
			if row.Fault == nil && t.endsWithSeparator(row.Source) {
				t.m.count(row.Line, noteTrimmed)
			}
			return row, nil
		}
		// A stray quote may have joined several records. Reject only the first line, and parse
		// the others again.
	}

	t.records.Consume(1)
	row.Source = t.withoutReason(first.Text)
	return row, nil
}

// clean removes the padding of a line, and the quotes around a whole row.
func (t *tableRows) clean(line []byte) (text []byte, padding string) {
	bare := withoutPadding(line, t.padding)
	return t.unwrapRow(bare), t.padding[len(t.padding)-(len(line)-len(bare)):]
}

// unwrapRow removes the quotes around a row that is quoted as a single cell. Spreadsheets save
// a row like this if they did not recognise the separator when they opened the file. They do so
// for all rows, or only for those that contain quotes or the separator that they know. A comma
// alone can be part of a URL.
func (t *tableRows) unwrapRow(line []byte) []byte {
	row := rowfile.Unquoted(line)
	if len(row) == len(line) || len(t.fields) < 2 || !t.wrapped && t.Comma == ',' && !bytes.ContainsAny(row, `";`) {
		return line
	}
	if cells, err := t.Split(row); err != nil || !t.wrapped && len(cells) != len(t.fields) {
		return line
	}
	return row
}

// cells returns the cells of a record, at most one for each column. Spreadsheets omit empty
// cells at the end of a row, or write additional ones.
func (t *tableRows) cells(record []byte) ([]string, error) {
	if !t.Plain && hasStrayReturn(record) {
		return nil, errLineBreak
	}

	reason := ""
	if t.reasons {
		end := rowfile.FieldEnd(record, t.Comma)
		reason = string(record[:end])
		record = record[end:]
	}

	cells, err := t.Split(record)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(cells, rowfile.IsFilled) || rowfile.IsRule(record) {
		return nil, errEmptyRow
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

	if err := t.checkWidth(record, cells, reason); err != nil {
		return nil, err
	}
	cells = cells[:min(len(cells), len(t.fields))]

	at := t.column(fieldURL)
	if t.Comma == ',' && at+1 < len(cells) && isCut(cells[at], cells[at+1]) {
		return nil, errCutURL
	}
	return cells, nil
}

// endsWithSeparator reports whether a record of a table with one column ends with a separator outside
// quotes. That is probably an empty cell, but might belong to the URL.
func (t *tableRows) endsWithSeparator(record []byte) bool {
	return t.pasted && len(t.fields) == 1 && bytes.HasSuffix(bytes.TrimRight(record, blanks), []byte{t.Comma})
}

// hasStrayReturn reports whether a record has a carriage return in its middle, and no quotes
// that could enclose it.
func hasStrayReturn(record []byte) bool {
	text := bytes.TrimRight(record, "\r\n")
	return bytes.IndexByte(text, '\r') >= 0 && bytes.IndexByte(text, '"') < 0
}

// checkWidth refuses a record whose cells do not fit the header. reason is why an earlier import
// has rejected the record, or "".
func (t *tableRows) checkWidth(record []byte, cells []string, reason string) error {
	if len(cells) == 1 && t.hasOtherComma(record) {
		return t.otherCommaError()
	}

	width := len(t.fields)
	if err := t.CheckWidth(cells, width); err != nil {
		return err
	}

	// A file of rejected rows ends every line, so there only the reason shows that a row was cut.
	lacksEnd := !bytes.HasSuffix(record, []byte("\n")) || strings.Contains(reason, errCutOff.Error())
	if len(cells) < width && lacksEnd {
		return errCutOff
	}
	return nil
}

// hasOtherComma reports whether a row has another separator than the header.
func (t *layout) hasOtherComma(row []byte) bool {
	line := string(bytes.TrimRight(row, blanks))
	return len(t.fields) > 1 && slices.ContainsFunc([]byte(commas), func(c byte) bool {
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

func (t *tableRows) Header() []byte {
	header := t.headerRow
	if header == nil {
		header = bytes.TrimSuffix(textfile.CSVLine(t.Comma, t.names...), []byte("\n"))
	}
	if t.padded != nil {
		header = slices.Concat(header, []byte(t.padding))
	}
	return t.prefixed(reasonColumn, header)
}

// Reject puts the reason into the first column, which exists in rows of any length.
func (t *tableRows) Reject(row Row, reason string) []byte {
	record := inertRow(row.Source, t.Comma, t.product.inert || t.reasons)
	if t.Comma != '\t' { // between tabs, quotes may have no meaning
		record = quoteSeparators(record, t.Comma)
	}
	return t.prefixed(textfile.Inert(reason), append(record, row.padding...))
}

func (t *tableRows) prefixed(cell string, rest []byte) []byte {
	line := textfile.CSVLine(t.Comma, cell, "")
	return append(append(line[:len(line)-1], rest...), '\n')
}

// withoutReason returns a record without its line ending and without the reason for which it
// was rejected.
func (t *tableRows) withoutReason(record []byte) []byte {
	record = bytes.TrimRight(record, "\r\n")
	if !t.reasons {
		return record
	}
	return record[rowfile.FieldEnd(record, t.Comma):]
}
