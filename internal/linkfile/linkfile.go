// Package linkfile reads the links in a file: a list of URLs, a table, or JSON, as written by kgs,
// spreadsheets, databases and other link shorteners.
//
// Open determines the format from the start of the file, up to 1,000 lines. It either knows how to read the
// whole file, or returns an error that says what the file looks like. In doubt it refuses the file, so that a
// table row is never imported as a URL.
//
// It converts the file to UTF-8, recognises its layout, maps the names of columns to fields for each product, and
// converts the rows to links one at a time. It also repairs short codes that a spreadsheet has converted, and keeps
// spreadsheets from evaluating the cells of an export.
//
// Memory use does not grow with the number of rows, and the size of a row is limited. The package prints nothing and does not use the network.
package linkfile

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// MaxLine is the maximum size of a row in bytes. It is also the API's limit for a line of a batch.
const MaxLine = 64 << 10

// maxTitle is the API's limit for a title, in characters.
const maxTitle = 512

// ReasonColumn is the column or member that contains the reason in a file of rejected rows.
const ReasonColumn = "reason"

// Formats are the values of Options.Format.
var Formats = []string{"jsonl", "csv", "shlink", "yourls", "bitly", "urls"}

// Options tell Open what the caller knows about a file. With the zero value, Open detects everything.
type Options struct {
	Format    string // one of Formats; "": detect it
	KeepCodes bool   // use the short codes of other products as aliases

	KeepDomains bool   // use the domains of other products
	Domain      string // of rows that have none

	// Map gives columns the name of one of Fields, and Ignore lets rows pass without the values of columns. Both take
	// a Column.Name, in any case. A name that the file lacks is an error: of Open for a table, and of the last Next for JSON.
	Map    map[string]string
	Ignore []string

	// KeepHistory keeps creation dates, owners and visit totals, which only an admin may set. Without it, a note
	// says what is lost.
	KeepHistory bool
	Owner       string // of all links, instead of the owners in the file
}

// Row is one row of a file. If it cannot become a link, Fault is the reason.
type Row struct {
	Line   int // the line on which it begins, from 1
	Link   client.NewLink
	Fault  error
	Source []byte // the row as in the file, in UTF-8, without its line ending

	ignored []string // the columns whose cells were dropped, see dropForeign
}

// File is a file of links.
type File struct {
	source
	rows    int
	domain  string
	notes   []string
	ignored []string // the columns with dropped cells that already have a note
	titles  struct{ shortened, first int }
	sheet   *sheetText // nil unless the file is a workbook
}

// ErrNoLinks means that the file has no rows.
var ErrNoLinks = errors.New("the file has no links")

// source reads the rows of one kind of file.
type source interface {
	next() (Row, error)
	// Header returns the first line of a file of rejected rows, if it needs one, and Reject returns a row for
	// that file. Open reads such a file like the original one and ignores the reasons.
	Header() []byte
	Reject(row Row, reason string) []byte
}

// Next returns the next row, or io.EOF after the last one. After any other error, nothing more can be read.
// If the file has no rows, the error is ErrNoLinks.
func (f *File) Next() (Row, error) {
	row, err := f.next()
	f.sheet.check(&row)
	if err == io.EOF && f.rows == 0 {
		return row, ErrNoLinks
	}
	if f.rows++; err != nil || row.Fault != nil {
		return row, err
	}
	for _, name := range row.ignored {
		if !slices.Contains(f.ignored, name) {
			f.ignored = append(f.ignored, name)
			f.notes = append(f.notes, fmt.Sprintf("the column %q is ignored where it does not mean the same as in kgs, first in line %d", name, row.Line))
		}
	}
	row.Link.Domain = cmp.Or(row.Link.Domain, f.domain)
	row.Link.Title = strings.Map(spaceForControl, row.Link.Title)
	if utf8.RuneCountInString(row.Link.Title) > maxTitle {
		row.Link.Title = string([]rune(row.Link.Title)[:maxTitle-1]) + "…"
		if f.titles.shortened++; f.titles.shortened == 1 {
			f.titles.first = row.Line
		}
	}
	if len(row.Source) > MaxLine { // a JSON object; with ignored members, its link may still fit
		if line, _ := json.Marshal(row.Link); len(line) > MaxLine {
			row.Link, row.Fault = client.NewLink{}, errLongLink
		}
	}
	return row, nil
}

var errLongLink = fmt.Errorf("the link has more than %d bytes", MaxLine)

// Notes returns messages for the user: what Open has found out about the file, and what Next has changed. It
// returns each message once.
func (f *File) Notes() []string {
	notes := f.notes
	if t := f.titles; t.shortened > 0 {
		notes = append(notes, fmt.Sprintf("%d titles were shortened to %d characters, the first in line %d", t.shortened, maxTitle, t.first))
	}
	f.notes, f.titles.shortened = nil, 0
	return notes
}

// Format returns the product that wrote the file, or else csv, jsonl or urls. For JSON it is known after the first row.
func (f *File) Format() string {
	switch s := f.source.(type) {
	case *tableRows:
		return s.format()
	case urlList:
		return "urls"
	}
	return "jsonl"
}

// Columns returns the columns in the order of the file, and what the rows so far have done with them. Any row of
// JSON can add members. A list of URLs has no columns.
func (f *File) Columns() (list []Column) {
	t, ok := f.source.(*tableRows)
	if !ok {
		return nil
	}
	for i, name := range t.names {
		if list = append(list, Column{Name: name, Field: t.fields[i], Use: Imported}); t.fields[i] == "" {
			list[i].Use = Ignored
		}
	}
	return list
}

// spaceForControl replaces control characters with spaces, so that a title stays on one line.
func spaceForControl(r rune) rune {
	if unicode.IsControl(r) {
		return ' '
	}
	return r
}

// Open detects the format of a file. The result reads its links.
func Open(r io.Reader, o Options) (*File, error) {
	if o.Format != "" && !slices.Contains(Formats, o.Format) {
		return nil, fmt.Errorf("%s: want %s", o.Format, strings.Join(Formats, ", "))
	}
	raw := bufio.NewReaderSize(r, bufferSize)
	if isWorkbook(raw) {
		return openWorkbook(raw, o)
	}
	text, err := decode(raw)
	if err != nil {
		return nil, err
	}
	l := &lineReader{r: text}
	start, err := l.skipBlank()
	if err == io.EOF {
		return nil, errors.New("the file is empty")
	} else if err != nil {
		return nil, err
	}
	if o.Format == "" {
		if name := textFormat(start); name != "" {
			return nil, fmt.Errorf("the file is %s: want a list of URLs, CSV or JSON", name)
		}
	}
	open := openText
	if isJSON(start) {
		open = openJSON
	}
	f, err := open(l, start, o)
	if err == nil {
		f.domain = o.Domain
	}
	return f, err
}
