package linkfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/linkfile/internal/xlsx"
)

// A sheet of a workbook is read as the CSV that a spreadsheet would save, so that all rules for
// tables apply to it.

const (
	zipMagic = "PK\x03\x04"
	oleMagic = "\xd0\xcf\x11\xe0" // of .xls, and of the container of an encrypted .xlsx
)

// isWorkbook reports whether a file is in one of the containers that spreadsheets use.
func isWorkbook(r *bufio.Reader) bool {
	start, _ := r.Peek(len(zipMagic))
	return string(start) == zipMagic || string(start) == oleMagic
}

// openWorkbook opens the sheet that is selected if it has links, and otherwise the first one
// that has.
func openWorkbook(r *bufio.Reader, o Options) (*File, error) {
	book, err := readWorkbook(r, o.Stop)
	if err != nil {
		return nil, err
	}

	sheets := slices.DeleteFunc(book.Sheets, (*xlsx.Sheet).IsEmpty)
	visible := slices.DeleteFunc(slices.Clone(sheets), func(s *xlsx.Sheet) bool { return s.Hidden })
	if at := slices.IndexFunc(visible, func(s *xlsx.Sheet) bool { return s.Active }); at > 0 {
		visible = slices.Concat(visible[at:at+1], visible[:at], visible[at+1:])
	}

	var first error
	for _, sheet := range visible {
		t, err := scanSheet(sheet)
		if err != nil {
			return nil, err
		}

		f, err := t.open(o)
		if err == nil {
			f.m.notes = slices.Concat([]string{fmt.Sprintf("the links are those of the sheet %q%s", sheet.Name, otherSheets(sheets, sheet))}, t.notes(), f.m.notes)
			return f, nil
		}

		err = fmt.Errorf("sheet %q: %w%s", sheet.Name, err, otherSheets(sheets, sheet))
		if t.urls > 1 { // the user probably means this one; a cover sheet may have a single URL
			return nil, err
		}
		first = cmp.Or(first, err)
	}

	return nil, cmp.Or(first, fmt.Errorf("the workbook has no visible sheet with data%s", otherSheets(sheets, nil)))
}

func readWorkbook(r *bufio.Reader, stop func() error) (*xlsx.Workbook, error) {
	start, _ := r.Peek(headSize)
	name := binaryFormat(start)
	switch {
	case bytes.HasPrefix(start, []byte(oleMagic)):
		return nil, errors.New("the file is an Excel workbook (.xls), or is encrypted: save it as .xlsx without a password, or as CSV")
	case strings.Contains(name, ".ods"):
		return nil, fmt.Errorf("the file is %s: save it as .xlsx or as CSV", name)
	case strings.Contains(name, ".xlsx"): // so it seems from its start
		name = "a ZIP archive"
	}

	book, err := xlsx.Open(r, stop)
	if errors.Is(err, xlsx.ErrNotWorkbook) {
		err = fmt.Errorf("the file is %s: want .xlsx, CSV, JSON or a list of URLs", name)
	}
	return book, err
}

// otherSheets returns the end of a message, which names the sheets that are not read.
func otherSheets(sheets []*xlsx.Sheet, read *xlsx.Sheet) string {
	var names []string
	for _, s := range sheets {
		switch {
		case s == read:
		case s.Hidden:
			names = append(names, fmt.Sprintf("%.40q (hidden)", s.Name))
		default:
			names = append(names, fmt.Sprintf("%.40q", s.Name))
		}
	}

	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("; other sheets have data and are not imported: %s; to import one, save the workbook while it is selected", joinNames(names))
}

// sheetTable is what a first pass finds out about a sheet.
type sheetTable struct {
	sheet       *xlsx.Sheet
	left, right int // the first column with a value, and the one after the last
	rows, urls  int // urls counts the cells with a URL or a hyperlink
	hidden      struct{ rows, first int }
}

func scanSheet(sheet *xlsx.Sheet) (*sheetTable, error) {
	t := &sheetTable{sheet: sheet}
	err := sheet.Scan(func(row xlsx.Row) {
		left := slices.IndexFunc(row.Cells, func(c xlsx.Cell) bool { return c.Text != "" })
		t.rows++
		if t.rows == 1 || left < t.left {
			t.left = left
		}

		t.right = max(t.right, len(row.Cells))
		if row.Hidden {
			t.hidden.rows++
			t.hidden.first = cmp.Or(t.hidden.first, row.Number)
		}

		for _, cell := range row.Cells {
			if cell.Link != "" || isWebURL(cell.Text) {
				t.urls++
			}
		}
	})

	t.urls = max(t.urls, sheet.Hyperlinks())
	return t, err
}

func (t *sheetTable) notes() []string {
	if t.hidden.rows == 0 {
		return nil
	}
	return []string{fmt.Sprintf("rows that are hidden or filtered out are imported too: %d, the first in line %d", t.hidden.rows, t.hidden.first)}
}

// The values of sheetText.urlColumn other than a column.
const (
	noColumn  = -1
	anyColumn = -2
)

// open reads the start of the sheet to learn which column has the URLs, because only there does
// a hyperlink replace the text of its cell. If the texts alone do not tell, the hyperlinks may.
func (t *sheetTable) open(o Options) (*File, error) {
	if t.rows == 1 && t.urls == 0 {
		return nil, ErrNoLinks
	}

	probe, err := Open(t.text(noColumn), o)
	if err != nil || len(probe.Columns()) == 0 {
		if probe, err = Open(t.text(anyColumn), o); err != nil {
			return nil, err
		}
	}

	text := t.text(anyColumn)
	if table, ok := probe.source.(*tableRows); ok {
		text.urlColumn, text.harmless = table.positions()
	}
	if row, err := probe.Next(); err == nil { // a title or a header may have a hyperlink too
		text.firstLine = row.Line
	}

	f, err := Open(text, o)
	if err == nil {
		f.sheet = text
		if list, isList := f.source.(urlList); isList {
			list.cells = true
			f.source = list
		}
	}
	return f, err
}

func (t *sheetTable) text(urlColumn int) *sheetText {
	text := &sheetText{rows: t.sheet.Rows(), left: t.left, right: t.right, urlColumn: urlColumn}
	text.pending.WriteString("\ufeff") // so that no first cell is taken for the signature of a binary file
	return text
}

// positions returns where the rows of a table have their URL, and for each cell whether the
// link is the same without it.
func (t *tableRows) positions() (url int, harmless []bool) {
	url = t.column(fieldURL)
	if t.reasons {
		url, harmless = url+1, []bool{true}
	}
	for i, field := range t.fields {
		r := t.m.riskOf(t.names[i])
		harmless = append(harmless, t.about[i].ignored ||
			field == "" && (r == nil || r == riskCount) ||
			field == fieldTotal && !t.has(fieldLimit))
	}
	return url, harmless
}
