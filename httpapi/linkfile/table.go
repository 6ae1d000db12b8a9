package linkfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/textfile"
)

// dialect is how the cells of a table are separated, quoted and escaped.
type dialect struct {
	comma   byte
	plain   bool // mysql --batch: quotes have no meaning, and \t \n \0 \\ are escapes
	escaped bool // phpMyAdmin: \" is a quote in a cell, and \\ a backslash

	record bytes.Reader // the input of r
	r      *csv.Reader
}

// layout is what Open determines about a table from its start.
type layout struct {
	dialect
	*columns
	headerRow []byte // nil if there is none
	reasons   bool   // the file contains rejected rows; columns does not include the reason
	wrapped   bool   // each row is quoted as a single cell
	padding   string // at the end of the header and of the rows, such as ";;"
}

// tableRows reads the records of a table. It finds the end of each record itself, so that a
// quote that is never closed affects only its own line and not the rest of the file.
// encoding/csv then splits the record.
type tableRows struct {
	layout
	m      *mapping
	lines  *lineReader
	ahead  []fileLine // lines that were read but do not belong to a returned record yet
	padded *tableRows // converts each record again with its padding, for the idempotency key; or nil
}

// fileLine is a line of the file, or the error from reading it.
type fileLine struct {
	text    []byte // without the padding
	padding string // the separators that were removed from its end
	line    int
	err     error
}

var (
	errOpenQuote = fmt.Errorf(`a quote is opened and not closed within %d bytes: a quote in a cell is doubled, as ""`, MaxLine)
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
	first := t.line(0)
	if first.err != nil && first.err != errLongLine {
		return Row{}, first.err
	}

	row := Row{Line: first.line, Fault: first.err}
	if first.err == nil {
		record, lines := t.whole()
		cells, err := t.cells(record)
		row.Fault = err
		if lines == 0 {
			row.Fault = errOpenQuote
		} else if err == nil || err == errEmptyRow || lines == 1 {
			row.Source = t.withoutReason(record)
			recordLines := t.ahead[:lines]
			t.ahead = t.ahead[lines:]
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

	t.ahead = t.ahead[1:]
	row.Source = t.withoutReason(first.text)
	return row, nil
}

// line returns the line with index i after the last record.
func (t *tableRows) line(i int) fileLine {
	for len(t.ahead) <= i {
		text, err := t.lines.nextLine()
		bare := withoutPadding(text, t.padding)
		removed := t.padding[len(t.padding)-(len(text)-len(bare)):]
		t.ahead = append(t.ahead, fileLine{bytes.Clone(t.unwrapRow(bare)), removed, t.lines.line, err})
	}
	return t.ahead[i]
}

// unwrapRow removes the quotes around a row that is quoted as a single cell. Spreadsheets save
// a row like this if they did not recognise the separator when they opened the file. They do so
// for all rows, or only for those that contain quotes or the separator that they know. A comma
// alone can be part of a URL.
func (t *tableRows) unwrapRow(line []byte) []byte {
	row := unquoted(line)
	if len(row) == len(line) || len(t.fields) < 2 || !t.wrapped && t.comma == ',' && !bytes.ContainsAny(row, `";`) {
		return line
	}
	if cells, err := t.split(row); err != nil || !t.wrapped && len(cells) != len(t.fields) {
		return line
	}
	return row
}

// unquoted returns a line without the quotes around it, if they make it a single cell.
func unquoted(line []byte) []byte {
	text := bytes.TrimRight(line, "\r\n")
	if len(text) < 2 || text[0] != '"' || text[len(text)-1] != '"' {
		return line
	}
	inner := text[1 : len(text)-1]
	if bytes.IndexByte(bytes.ReplaceAll(inner, []byte(`""`), nil), '"') >= 0 {
		return line
	}
	return append(bytes.ReplaceAll(inner, []byte(`""`), []byte(`"`)), line[len(text):]...)
}

// whole returns the record that begins with the next line, and its number of lines: 0 if a
// quote is not closed within MaxLine.
func (t *tableRows) whole() (record []byte, lines int) {
	quotes := quoting{comma: t.comma}
	for i := 0; ; i++ {
		line := t.line(i)
		if line.err != nil || len(record)+len(line.text) > MaxLine+len("\r\n") {
			return nil, 0
		}
		if i == 0 {
			record = slices.Clip(line.text) // so that append leaves the line unchanged
		} else {
			record = append(record, line.text...)
		}
		if t.plain || !quotes.feed(t.unescape(line.text)) {
			return record, i + 1
		}
	}
}

// isRule reports whether a record is the line that Markdown and database shells draw below a
// header.
func isRule(record []byte) bool {
	return len(bytes.TrimLeft(record, "-+|:"+blanks)) == 0 && bytes.Contains(record, []byte("--"))
}

// cells returns the cells of a record, at most one for each column. Spreadsheets omit empty
// cells at the end of a row, or write additional ones.
func (t *tableRows) cells(record []byte) ([]string, error) {
	if !t.plain && hasStrayReturn(record) {
		return nil, errLineBreak
	}

	reason := ""
	if t.reasons {
		end := fieldEnd(record, t.comma)
		reason = string(record[:end])
		record = record[end:]
	}

	cells, err := t.split(record)
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(cells, isFilled) || isRule(record) {
		return nil, errEmptyRow
	}

	// In a table of one column, a URL may have commas without being quoted.
	if len(t.fields) == 1 && len(cells) > 1 {
		line := string(bytes.TrimRight(record, "\r\n"))
		if cellsIn(line, t.comma) == 0 && line[0] != '"' {
			if t.endsWithSeparator(record) {
				line = strings.TrimRight(line, string(t.comma)+blanks)
			}
			return []string{line}, nil
		}
	}

	if err := t.checkWidth(record, cells, reason); err != nil {
		return nil, err
	}
	cells = cells[:min(len(cells), len(t.fields))]

	at := t.column(fieldURL)
	if t.comma == ',' && at+1 < len(cells) && isCut(cells[at], cells[at+1]) {
		return nil, errCutURL
	}
	return cells, nil
}

// endsWithSeparator reports whether a record of a table with one column ends with a separator outside
// quotes. That is probably an empty cell, but might belong to the URL.
func (t *tableRows) endsWithSeparator(record []byte) bool {
	return t.pasted && len(t.fields) == 1 && bytes.HasSuffix(bytes.TrimRight(record, blanks), []byte{t.comma})
}

// hasStrayReturn reports whether a record has a carriage return in its middle, and no quotes
// that could enclose it.
func hasStrayReturn(record []byte) bool {
	text := bytes.TrimRight(record, "\r\n")
	return bytes.IndexByte(text, '\r') >= 0 && bytes.IndexByte(text, '"') < 0
}

func isFilled(cell string) bool { return strings.Trim(cell, spaces) != "" }

// checkWidth refuses a record whose cells do not fit the header. reason is why an earlier import
// has rejected the record, or "".
func (t *tableRows) checkWidth(record []byte, cells []string, reason string) error {
	if len(cells) == 1 && t.hasOtherComma(record) {
		return t.otherCommaError()
	}

	width := len(t.fields)
	if len(cells) > width && slices.ContainsFunc(cells[width:], isFilled) {
		return fmt.Errorf("%d cells, but the header has %d: a cell that contains %q needs quotes around it",
			len(cells), width, t.comma)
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
		return c != t.comma && cellsIn(line, c) == 2
	})
}

func (t *layout) otherCommaError() error {
	return fmt.Errorf("the row uses another separator than the header, %q", t.comma)
}

// isCut reports whether two cells are one URL that contains a comma, between coordinates or in
// a parameter.
func isCut(target, next string) bool {
	if strings.Contains(target, ",") { // so it had quotes around it
		return false
	}
	return (strings.Contains(next, "=") || strings.Contains(target, "@")) && cutURL.MatchString(target+","+next)
}

var cutURL = regexp.MustCompile(`^[^,]*(@-?\d+\.\d+,-?\d+\.\d|\?[^,]*,[^ &=]*&[\w.-]+=)`)

// split returns the cells of a record.
func (d *dialect) split(record []byte) ([]string, error) {
	if d.plain {
		cells := strings.Split(strings.TrimRight(string(record), "\r\n"), "\t")
		for i := range cells {
			cells[i] = fromBatch.Replace(cells[i])
		}
		return cells, nil
	}

	record = d.unescape(record)
	cells, err := d.strict(record)
	if err == nil {
		return cells, nil
	}

	d.record.Reset(record)
	lax := d.newReader()
	lax.LazyQuotes = true // a cell may contain quotes that are not doubled
	if cells, again := lax.Read(); again == nil && len(cells) == 1+bytes.Count(record, []byte{d.comma}) {
		return cells, nil
	}
	if d.comma == '\t' && bytes.IndexByte(bytes.TrimRight(record, "\r\n"), '\n') < 0 { // quotes in tab-separated cells may have no meaning
		return strings.Split(strings.TrimRight(string(record), "\r\n"), "\t"), nil
	}
	if malformed, ok := errors.AsType[*csv.ParseError](err); ok {
		err = malformed.Err
	}

	return nil, err
}

// strict returns the cells of a record whose quotes follow RFC 4180.
func (d *dialect) strict(record []byte) ([]string, error) {
	if d.r == nil {
		d.r = d.newReader()
	}
	d.record.Reset(record)
	cells, err := d.r.Read()
	if err == io.EOF {
		return nil, nil
	}
	if err != nil {
		d.r = nil // it may have buffered the rest of the record
	}
	return cells, err
}

func (d *dialect) newReader() *csv.Reader {
	r := csv.NewReader(&d.record)
	r.Comma = rune(d.comma)
	r.FieldsPerRecord = -1
	r.ReuseRecord = true
	r.TrimLeadingSpace = d.comma != '\t'
	return r
}

// fromBatch undoes the escapes of mysql --batch.
var fromBatch = strings.NewReplacer(`\\`, `\`, `\t`, "\t", `\n`, "\n", `\0`, "\x00")

// unescape converts the escapes of phpMyAdmin to the doubled quotes that encoding/csv expects.
func (d *dialect) unescape(text []byte) []byte {
	if !d.escaped || bytes.IndexByte(text, '\\') < 0 {
		return text
	}
	return []byte(doubleQuotes.Replace(string(text)))
}

var doubleQuotes = strings.NewReplacer(`\\`, `\`, `\"`, `""`)

func (t *tableRows) Header() []byte {
	header := t.headerRow
	if header == nil {
		header = bytes.TrimSuffix(textfile.CSVLine(t.comma, t.names...), []byte("\n"))
	}
	if t.padded != nil {
		header = slices.Concat(header, []byte(t.padding))
	}
	return t.prefixed(reasonColumn, header)
}

// Reject puts the reason into the first column, which exists in rows of any length.
func (t *tableRows) Reject(row Row, reason string) []byte {
	record := inertRow(row.Source, t.comma, t.product.inert || t.reasons)
	if t.comma != '\t' { // between tabs, quotes may have no meaning
		record = quoteSeparators(record, t.comma)
	}
	return t.prefixed(textfile.Inert(reason), append(record, row.padding...))
}

func (t *tableRows) prefixed(cell string, rest []byte) []byte {
	line := textfile.CSVLine(t.comma, cell, "")
	return append(append(line[:len(line)-1], rest...), '\n')
}

// withoutReason returns a record without its line ending and without the reason for which it
// was rejected.
func (t *tableRows) withoutReason(record []byte) []byte {
	record = bytes.TrimRight(record, "\r\n")
	if !t.reasons {
		return record
	}
	return record[fieldEnd(record, t.comma):]
}

// fieldEnd returns the offset at which the second cell of a record begins.
func fieldEnd(record []byte, comma byte) int {
	quotes := quoting{comma: comma}
	for i, b := range record {
		quotes.step(b)
		if b == comma && quotes.state == cellStart {
			return i + 1
		}
	}
	return len(record)
}

// quoting tracks whether a position is inside a quoted cell.
type quoting struct {
	comma byte
	state int
}

const (
	cellStart = iota
	cellPlain
	cellQuoted
	cellQuote // after a quote in a quoted cell: the end of the cell, or the first of two quotes
)

// feed reports whether a quoted cell is still open after the line.
func (q *quoting) feed(line []byte) bool {
	if q.state != cellQuoted && bytes.IndexByte(line, '"') < 0 {
		return false
	}
	for _, b := range line {
		q.step(b)
	}
	return q.state == cellQuoted
}

func (q *quoting) step(b byte) {
	switch {
	case b == '"' && (q.state == cellStart || q.state == cellQuote):
		q.state = cellQuoted
	case b == '"' && q.state == cellQuoted:
		q.state = cellQuote
	case q.state == cellQuoted:
	case b == q.comma:
		q.state = cellStart
	case b == ' ' && q.state == cellStart:
	default:
		q.state = cellPlain
	}
}
