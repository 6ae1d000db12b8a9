package rowfile

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"strings"
	"unicode"
)

// Dialect is how the cells of a table are separated, quoted and escaped. It must not be copied after use.
type Dialect struct {
	Comma   byte
	Plain   bool // mysql --batch: quotes have no meaning, and \t \n \0 \\ are escapes
	Escaped bool // phpMyAdmin: \" is a quote in a cell, and \\ a backslash

	record bytes.Reader // the input of r
	r      *csv.Reader
	cells  []string // the last result of splitBare
}

// Split returns the cells of a record. It forgives quotes that are not doubled. The slice is valid until the next call.
func (d *Dialect) Split(record []byte) ([]string, error) {
	if d.Plain {
		cells := strings.Split(strings.TrimRight(string(record), "\r\n"), "\t")
		for i := range cells {
			cells[i] = fromBatch.Replace(cells[i])
		}
		return cells, nil
	}

	record = d.unescape(record)
	if line := bytes.TrimSuffix(bytes.TrimSuffix(record, []byte("\n")), []byte("\r")); len(line) > 0 && !bytes.ContainsAny(line, "\"\r\n") {
		return d.splitBare(string(line)), nil
	}

	cells, err := d.strict(record)
	if err == nil {
		return cells, nil
	}

	d.record.Reset(record)
	lax := d.newReader()
	lax.LazyQuotes = true // a cell may contain quotes that are not doubled
	if cells, again := lax.Read(); again == nil && len(cells) == 1+bytes.Count(record, []byte{d.Comma}) {
		return cells, nil
	}
	if d.Comma == '\t' && bytes.IndexByte(bytes.TrimRight(record, "\r\n"), '\n') < 0 { // quotes in tab-separated cells may have no meaning
		var loose []string
		for cell := range bytes.SplitSeq(bytes.TrimRight(record, "\r\n"), []byte("\t")) {
			loose = append(loose, string(Unquoted(cell)))
		}
		return loose, nil
	}
	if malformed, ok := errors.AsType[*csv.ParseError](err); ok {
		err = malformed.Err
	}

	return nil, err
}

// splitBare is a faster strict for a line without quotes, which most are.
func (d *Dialect) splitBare(line string) []string {
	d.cells = d.cells[:0]
	for cell := range strings.SplitSeq(line, string(rune(d.Comma))) {
		if d.Comma != '\t' {
			cell = strings.TrimLeftFunc(cell, unicode.IsSpace)
		}
		d.cells = append(d.cells, cell)
	}
	return d.cells
}

// strict returns the cells of a record whose quotes follow RFC 4180.
func (d *Dialect) strict(record []byte) ([]string, error) {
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

func (d *Dialect) newReader() *csv.Reader {
	r := csv.NewReader(&d.record)
	r.Comma = rune(d.Comma)
	r.FieldsPerRecord = -1
	r.ReuseRecord = true
	r.TrimLeadingSpace = d.Comma != '\t'
	return r
}

// fromBatch undoes the escapes of mysql --batch.
var fromBatch = strings.NewReplacer(`\\`, `\`, `\t`, "\t", `\n`, "\n", `\0`, "\x00")

// unescape converts the escapes of phpMyAdmin to the doubled quotes that encoding/csv expects.
func (d *Dialect) unescape(text []byte) []byte {
	if !d.Escaped || bytes.IndexByte(text, '\\') < 0 {
		return text
	}
	return []byte(doubleQuotes.Replace(string(text)))
}

var doubleQuotes = strings.NewReplacer(`\\`, `\`, `\"`, `""`)

// Unquoted returns a line without the quotes around it, if they make it a single cell.
func Unquoted(line []byte) []byte {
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

// FieldEnd returns the offset at which the second cell of a record begins.
func FieldEnd(record []byte, comma byte) int {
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
