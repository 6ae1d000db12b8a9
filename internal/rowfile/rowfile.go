// Package rowfile turns a file into rows of named cells. It knows gzip, encodings, line ends, separators,
// quotes, workbooks and JSON, but not what a cell means.
//
// Open applies the whole rule. The header of a table is the row among the first 30 with the most names that
// the caller knows, and the separator is the one that gives this header. In JSON, each object is a row, and its
// members are the cells. Any other file has the columns that the caller expects, or each line is a row of one cell.
//
// The readers of links and of excluded keys can also tell a column by its values. So they find the header
// themselves, and use the steps below Open: Text or Decode, Lines, Records and Dialect.
//
// A reader needs bounded memory for any number of rows.
package rowfile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// HeaderRows is the number of rows, without blank ones, among which the header must be.
const HeaderRows = 30

// Separators are the characters that can be between cells.
const Separators = ",;\t|"

// Spaces are trimmed from cells. Some are invisible: they come from web pages and word processors.
const Spaces = blanks + "\u00a0\u200b\u200c\u200d\u2060\u202f\ufeff"

// Row is a row of a file that is not blank.
type Row struct {
	Line  int      // on which it begins, from 1
	Names []string // of the cells, in Normal form; nil in a list, whose rows have one cell
	Cells []string // without the spaces around them; a row of a table may end before its last column
	Fault error    // why the row has no cells; the next rows can still be read
}

// Cell returns the cell with the first of some names, in Normal form, that the row has. Otherwise it returns "".
func (r Row) Cell(names ...string) string {
	for _, name := range names {
		if at := slices.Index(r.Names, name); at >= 0 && at < len(r.Cells) {
			return r.Cells[at]
		}
	}
	return ""
}

// Normal returns a name in normal form: Long URL, long_url and longUrl all become longurl.
func Normal(name string) string {
	return noSeparators.Replace(strings.ToLower(strings.Trim(name, Spaces)))
}

var noSeparators = strings.NewReplacer(" ", "", "_", "", "-", "", "\u00a0", "", "\r", "", "\n", "")

// File is a table, a list, or JSON.
type File struct {
	// Names are those of a table's columns, in Normal form. They are nil for a list and for JSON.
	Names []string
	// HeaderLine is the line of a table's header, or 0. The lines above it are skipped.
	HeaderLine int

	next func() (Row, error)
}

// Next returns the next row, or io.EOF after the last one. After any other error, nothing more can be read.
func (f *File) Next() (Row, error) { return f.next() }

// Columns are the names, in Normal form, of the columns that a caller reads.
type Columns struct {
	Known []string
	// Headless, unless it is nil, names the columns of a table without a header. No file is a list then.
	Headless []string
}

// Open reads the start of a file.
func Open(r io.Reader, columns Columns) (*File, error) {
	text, err := Text(r)
	if err != nil {
		return nil, err
	}

	lines := &Lines{Text: text}
	start, err := lines.SkipBlank()
	switch {
	case err == io.EOF:
		return nil, errors.New("the file is empty")
	case err != nil:
		return nil, err
	case IsJSON(start):
		return &File{next: newObjects(lines, start).next}, nil
	}

	t := findTable(start, columns.Known)
	if t == nil && columns.Headless != nil {
		if t = findHeadless(start, columns.Headless); t == nil {
			return nil, fmt.Errorf("line %d is no header that names the columns: want the columns %s", lines.Number+1, strings.Join(columns.Headless, " and "))
		}
	}
	if t == nil {
		return &File{next: func() (Row, error) { return nextValue(lines) }}, nil
	}
	for i, name := range t.names {
		if slices.Contains(columns.Known, name) && slices.Contains(t.names[:i], name) {
			return nil, fmt.Errorf("line %d: duplicate column %q", lines.Number+t.skip, name)
		}
	}

	for range t.skip {
		lines.Next() // it is in the sample
	}
	t.records.Lines = lines

	f := &File{Names: t.names, next: t.next}
	if t.skip > 0 {
		f.HeaderLine = lines.Number
	}
	return f, nil
}

// nextValue returns the next line of a list.
func nextValue(lines *Lines) (Row, error) {
	for {
		text, err := lines.NextText()
		if err == ErrLongLine {
			return Row{Line: lines.Number, Fault: err}, nil
		}
		if err != nil {
			return Row{}, err
		}

		if value := strings.Trim(string(Unquoted(text)), Spaces); value != "" {
			return Row{Line: lines.Number, Cells: []string{value}}, nil
		}
	}
}
