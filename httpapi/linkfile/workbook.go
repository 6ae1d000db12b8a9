package linkfile

import (
	"bufio"
	"cmp"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx"
)

// openWorkbook opens the sheet that is selected if it has links, and otherwise the first one
// that has.
func openWorkbook(r *bufio.Reader, o Options) (*File, error) {
	sheets, err := rowfile.OpenWorkbook(r, o.Workbook)
	if err != nil {
		return nil, err
	}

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
			choice := Message{Cause: fmt.Sprintf("the links are those of the sheet %q%s", sheet.Name, otherSheets(sheets, sheet))}
			f.m.notes = slices.Concat([]Message{choice}, t.notes(), f.m.notes)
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
	rowfile.Extent
	urls   int // the cells with a URL or a hyperlink
	hidden struct{ rows, first int }
}

func scanSheet(sheet *xlsx.Sheet) (t *sheetTable, err error) {
	t = &sheetTable{}
	t.Extent, err = rowfile.Measure(sheet, func(row xlsx.Row) {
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

func (t *sheetTable) notes() []Message {
	if t.hidden.rows == 0 {
		return nil
	}
	return []Message{{Cause: fmt.Sprintf("rows that are hidden or filtered out are imported too: %d, the first in line %d", t.hidden.rows, t.hidden.first)}}
}

// The values of sheetText.urlColumn other than a column.
const (
	noColumn  = -1
	anyColumn = -2
)

// open reads the start of the sheet to learn which column has the URLs, because only there does
// a hyperlink replace the text of its cell. If the texts alone do not tell, the hyperlinks may.
func (t *sheetTable) open(o Options) (*File, error) {
	if t.Rows == 1 && t.urls == 0 {
		return nil, ErrNoLinks
	}

	probe, err := t.read(&sheetText{urlColumn: noColumn}, o)
	if err != nil || len(probe.Columns()) == 0 {
		if probe, err = t.read(&sheetText{urlColumn: anyColumn}, o); err != nil {
			return nil, err
		}
	}

	text := &sheetText{left: t.Left, urlColumn: anyColumn}
	if table, ok := probe.source.(*tableRows); ok {
		text.urlColumn, text.harmless = table.positions()
	}
	if row, err := probe.Next(); err == nil { // a title or a header may have a hyperlink too
		text.firstLine = row.Line
	}

	f, err := t.read(text, o)
	if err == nil {
		f.sheet = text
		if list, isList := f.source.(urlList); isList {
			list.cells = true
			f.source = list
		}
	}
	return f, err
}

func (t *sheetTable) read(text *sheetText, o Options) (*File, error) {
	m, err := newMapping(o)
	if err != nil {
		return nil, err
	}
	return m.open(t.CSV(text.textOf))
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
