// Package rowfile turns a file into rows of named cells. It handles gzip, encodings, line ends, separators,
// quotes, Excel workbooks and JSON. It does not know what a cell means: the caller supplies the column names
// that it understands.
//
// In a table, the header names the cells. The package looks for the header in the first 30 rows, and takes the row
// with the most known column names. If no row has at least two known names, it normally takes the first row that is
// as wide as the table. The separator, such as a comma or a tab, is the character that splits the header into its
// names. In JSON, each object is a row, and the object's members are the cells.
//
// The commands that read such files promise that no row is lost silently: each row is applied, found to be applied
// already, or listed as refused. To keep that promise, this package skips a line as a title or a header only if the
// line could not be a row. And before its first write, a command checks for faults that affect the whole file (see
// account.go). If a file is ambiguous, the error names the line and the cause.
//
// There are three ways to read a file:
//
//   - Open applies all these rules.
//   - The importer of links calls the steps itself, because it can also recognize a column by the URLs in it. For a
//     table, the steps are Preview.FindHeader and then Table. For JSON, the step is JSON.
//   - Words reads a list of blocked words, and Grid a list of excluded keys. Neither looks for a header: such lists
//     have no known column names, and a wrongly guessed header would hide the lines above it.
//
// A reader needs bounded memory for any number of rows.
package rowfile

import (
	"bytes"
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
	Names []string // of the cells, in Normal form
	Cells []string // without the spaces around them; a row of a table may end before its last column
	Fault error    // why the row has no cells; the next rows can still be read

	text []byte // as the file has it; valid until the next row is read
}

// HasQuoted reports whether the file has a cell of the row in correct quotes: "TV 55""" for TV 55", or "7" for 7. In
// JSON, it finds only strings without escapes. Call it before you read the next row.
func (r Row) HasQuoted(cell string) bool {
	return bytes.Contains(r.text, []byte(`"`+strings.ReplaceAll(cell, `"`, `""`)+`"`))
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

// File is a table or JSON.
type File struct {
	// Names are those of a table's columns, in Normal form. They are nil for JSON.
	Names []string
	// HeaderLine is the line of a table's header, or 0. The lines above it are skipped.
	HeaderLine int

	next func() (Row, error)
}

// Next returns the next row, or io.EOF after the last one. After any other error, nothing more can be read.
func (f *File) Next() (Row, error) { return f.next() }

// Columns describes the columns that a caller reads. All names are in Normal form.
type Columns struct {
	Known []string // the first is the main one
	// Headless names the columns of a table without a header.
	Headless []string
	// IsValue reports whether a cell is rather a value than a name.
	IsValue func(cell string) bool
	// FitsMain reports whether a cell could be a value of the main column. A line with such a cell is never skipped.
	FitsMain func(cell string) bool
}

func (c Columns) meanings(cells []string) []Meaning {
	meanings := make([]Meaning, len(cells))
	for i, cell := range cells {
		switch at := slices.Index(c.Known, Normal(cell)); {
		case at == 0:
			meanings[i] = Known | Main
		case at > 0:
			meanings[i] = Known
		}
	}
	return meanings
}

// isData reports whether a row has a value, and does not start with a known name.
func (c Columns) isData(row []byte) bool {
	cells := looseCells(row)
	return slices.ContainsFunc(cells, c.IsValue) && !slices.Contains(c.Known, Normal(cells[0]))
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
	case err != nil:
		return nil, err
	case IsJSON(start):
		return &File{next: NewJSON(lines).nextRow}, nil
	case TextFormat(start) != "":
		return nil, fmt.Errorf("the file is %s: save it as CSV", TextFormat(start))
	}

	p := NewPreview(start, lines.Number+1)
	first := p.Number(0)
	header, err := p.FindHeader(Vocabulary{Meanings: columns.meanings, IsData: columns.isData, IsValue: columns.FitsMain})
	switch {
	case err != nil:
		return nil, err
	case header != nil && header.Known > 0:
		return columns.openTable(lines, header, p.Padding)
	}

	// Below a header with other names, the columns can have any meaning.
	t := &Table{Width: len(columns.Headless), Padding: p.Padding}
	if header != nil || !t.findComma(p) {
		return nil, fmt.Errorf("line %d is no header that names the columns: want the columns %s", first, strings.Join(columns.Headless, " and "))
	}
	t.Start(lines, first)
	return tableFile(t, columns.Headless), nil
}

func (c Columns) openTable(lines *Lines, header *Header, padding string) (*File, error) {
	var names []string
	for _, cell := range header.Names {
		name := Normal(cell)
		if slices.Contains(c.Known, name) && slices.Contains(names, name) {
			return nil, fmt.Errorf("line %d: duplicate column %q", header.Line, name)
		}
		names = append(names, name)
	}

	t := &Table{Dialect: Dialect{Comma: header.Comma}, Width: len(names), Names: header.Names, IsWrapped: header.IsWrapped, Padding: padding}
	t.Start(lines, header.End+1)

	f := tableFile(t, names)
	f.HeaderLine = header.Line
	return f, nil
}

// findComma chooses the separator that gives the first line the width of the table, and most others too. It
// reports whether there is one.
func (t *Table) findComma(p *Preview) bool {
	most := 0
	for _, comma := range []byte(p.Separators) {
		d := Dialect{Comma: comma}
		count := 0
		for _, line := range p.Lines {
			if cells, _ := d.Split(line); len(cells) >= t.Width && !slices.ContainsFunc(cells[t.Width:], IsFilled) {
				count += 1 + widthOf(cells, nil) // "A;1,," has two cells only at the semicolon
			} else if count == 0 {
				break
			}
		}

		if count > most {
			most = count
			t.Comma = comma
		}
	}
	return most > 0
}

func tableFile(t *Table, names []string) *File {
	cellsOf := func(record []byte) ([]string, error) {
		cells, err := t.Cells(record)
		if cells == nil {
			return nil, err
		}
		return t.Fit(record, cells, t.Width)
	}

	next := func() (Row, error) {
		record, err := t.Next(cellsOf)
		row := Row{Line: record.Line, Names: names, Fault: record.Fault, text: record.Text}
		for _, cell := range record.Cells {
			row.Cells = append(row.Cells, strings.Trim(cell, Spaces))
		}
		return row, err
	}
	return &File{Names: names, next: next}
}
