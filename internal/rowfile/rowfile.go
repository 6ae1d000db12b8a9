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
// line could not be a row. A value that follows a label, as in "Base URL:,https://…", does not make a row. Before
// its first write, a command checks for faults that affect the whole file, such as a second header with other columns
// (see account.go). If a file is ambiguous, the error names the line and the cause.
//
// There are three ways to read a file:
//
//   - Open applies all these rules.
//   - The importer of links calls the steps itself, because it can also recognize a column by the URLs in it. For a
//     table, the steps are Preview.FindHeader and then Table. For JSON, the step is JSON.
//   - Grid reads a list of excluded keys, whose column names are unknown, and Words a list of blocked words, which has
//     no header.
//
// A reader needs bounded memory for any number of rows.
package rowfile

import (
	"bufio"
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

// Filler is what a run of empty cells consists of: Separators and Spaces.
const Filler = ",;|" + Spaces

// Row is a row of a file that is not blank.
type Row struct {
	Line  int      // on which it begins, from 1
	Names []string // of the cells, in Normal form
	Cells []string // without the spaces around them; a row of a table may end before its last column
	Fault error    // why the row has no cells; the next rows can still be read

	text   []byte // as the file has it; valid until the next row is read
	isText []bool // by cell
}

// IsText reports whether the file says that a cell is exactly what somebody has written, as a JSON string and a workbook
// do. In a text file, a spreadsheet may have rewritten a number.
func (r Row) IsText(name string) bool {
	at := slices.Index(r.Names, name)
	return at >= 0 && at < len(r.isText) && r.isText[at]
}

// HasQuoted reports whether the file has a cell of the row in correct quotes: "TV 55""" for TV 55", or "7" for 7.
// Call it before you read the next row.
func (r Row) HasQuoted(cell string) bool {
	return bytes.Contains(r.text, []byte(`"`+strings.ReplaceAll(cell, `"`, `""`)+`"`))
}

// Cell returns the cell with a name in Normal form, or "".
func (r Row) Cell(name string) string {
	if at := slices.Index(r.Names, name); at >= 0 && at < len(r.Cells) {
		return r.Cells[at]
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
	// Next returns the next row, or io.EOF after the last one. After any other error, nothing more can be read.
	Next func() (Row, error)
}

// Columns describes the columns that a caller reads. All names are in Normal form.
type Columns struct {
	Known []string // the first is the main one, and a table without a header has the first two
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

// isData reports whether a row has a digit, does not start with a known name, and has at most one.
func (c Columns) isData(row []byte) bool {
	cells := LooseCells(row)
	known := slices.DeleteFunc(c.meanings(cells), func(m Meaning) bool { return m == 0 })
	return bytes.ContainsAny(row, "0123456789") && len(known) < 2 && !slices.Contains(c.Known, Normal(cells[0]))
}

// Open reads the start of a file.
func Open(r io.Reader, columns Columns) (*File, error) {
	raw := bufio.NewReaderSize(r, BufferSize)
	isWorkbook := IsWorkbook(raw)
	text, err := Text(raw)
	if err != nil {
		return nil, err
	}

	lines := &Lines{Text: text}
	start, err := lines.SkipBlank()
	switch {
	case err != nil:
		return nil, err
	case IsJSON(start):
		return &File{Next: NewJSON(lines).nextRow}, nil
	case TextFormat(start) != "":
		return nil, fmt.Errorf("the file is %s: save it as CSV", TextFormat(start))
	}

	p := NewPreview(start, lines.Number+1)
	first := p.Number(0)
	t := &Table{}
	t.Vocabulary = Vocabulary{Meanings: columns.meanings, IsData: columns.isData, IsValue: columns.FitsMain}
	header, err := p.FindHeader(t.Vocabulary)
	if err != nil {
		return nil, err
	}

	t.Padding = p.Padding
	if header != nil && header.Known > 0 {
		return columns.openTable(t, lines, header, isWorkbook)
	}

	// Below a header with other names, the columns can have any meaning.
	names := columns.Known[:2]
	t.Width = len(names)
	if header != nil || !t.findComma(p) {
		return nil, fmt.Errorf("line %d is no header that names the columns: want the columns %s", first, strings.Join(names, " and "))
	}
	t.Start(lines, first)
	return tableFile(t, names, isWorkbook), nil
}

func (c Columns) openTable(t *Table, lines *Lines, header *Header, isWorkbook bool) (*File, error) {
	names := normalNames(header.Names)
	for i, name := range names {
		if slices.Contains(c.Known, name) && slices.Contains(names[:i], name) {
			return nil, fmt.Errorf("line %d: duplicate column %q", header.Line, name)
		}
	}

	t.Comma = header.Comma
	t.Width = len(header.Names)
	t.Names = header.Names
	t.IsWrapped = header.IsWrapped
	t.Main = max(0, slices.Index(names, c.Known[0]))
	t.Start(lines, header.End+1)

	f := tableFile(t, names, isWorkbook)
	f.HeaderLine = header.Line
	return f, nil
}

// findComma chooses the separator that gives the first line the width of the table, and most others too. It
// reports whether there is one.
func (t *Table) findComma(p *Preview) bool {
	if end := bytes.IndexAny(p.Lines[0], ";\t|"); end > 0 && IsDecimal(string(p.Lines[0][:end])) { // as in 1001,00;A
		p.Separators = strings.ReplaceAll(p.Separators, ",", "")
	}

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

func tableFile(t *Table, names []string, isWorkbook bool) *File {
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
			row.isText = append(row.isText, isWorkbook && !isRounded(cell))
		}
		return row, err
	}
	return &File{Names: names, Next: next}
}
