package linkfile

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/rowfile/xlsx"
)

// openWorkbook opens the sheet that the options name, or else the only one with links.
func openWorkbook(r *bufio.Reader, o Options) (*File, error) {
	sheets, err := rowfile.OpenWorkbook(r, o.Workbook)
	if err != nil {
		return nil, err
	}

	t, err := chooseSheet(sheets, o)
	if err != nil {
		return nil, err
	}
	f, err := t.open(o)
	if err != nil {
		return nil, fmt.Errorf("sheet %q: %w", t.Name, err)
	}
	if o.HiddenRows == nil || !*o.HiddenRows {
		f.hidden = t.hidden
	}

	choice := fmt.Sprintf("the links are those of the sheet %q", t.Name)
	if others := slices.DeleteFunc(sheets, func(s *xlsx.Sheet) bool { return s == t.Sheet }); len(others) > 0 {
		choice += "; other sheets have data and are not imported: " + sheetNames(others)
	}
	f.m.notes = slices.Insert(f.m.notes, 0, Message{Cause: choice})
	return f, nil
}

// chooseSheet returns the sheet to read. If none has links, that is the first, so that its error says what it lacks.
func chooseSheet(sheets []*xlsx.Sheet, o Options) (*sheetTable, error) {
	if len(sheets) == 0 {
		return nil, ErrNoLinks
	}
	if o.Sheet != "" {
		at := slices.IndexFunc(sheets, func(s *xlsx.Sheet) bool { return strings.EqualFold(s.Name, o.Sheet) })
		if at < 0 {
			return nil, fmt.Errorf("the workbook has no sheet %.40q with data, only %s", o.Sheet, sheetNames(sheets))
		}
		return scanSheet(sheets[at]), nil
	}

	var chosen *sheetTable
	var withLinks []*xlsx.Sheet
	for _, sheet := range sheets {
		t := scanSheet(sheet)
		chosen = cmp.Or(chosen, t)
		if len(sheets) > 1 && !t.hasLinks(o) {
			continue
		}

		if withLinks == nil || chosen.Hidden {
			chosen = t
		}
		withLinks = append(withLinks, sheet)
	}

	if o.AnySheet || withLinks == nil || len(withLinks) == 1 && !withLinks[0].Hidden {
		return chosen, nil
	}

	var advice []Advice
	for _, s := range withLinks[:min(len(withLinks), maxListed)] {
		advice = append(advice, Advice{Option: "sheet", Value: s.Name})
	}
	return nil, &ChoiceError{advise(fmt.Errorf("an import reads one sheet, and the workbook has links in %s", sheetNames(withLinks)), advice...), "sheet"}
}

var errHiddenRow = &ChoiceError{advise(errors.New("the row is hidden or filtered out"),
	Advice{When: "to import such rows too", Option: "hidden_rows", Value: "true"},
	Advice{When: "to skip them", Option: "hidden_rows", Value: "false"}), "hidden_rows"}

func sheetNames(sheets []*xlsx.Sheet) string {
	var names []string
	for _, s := range sheets {
		name := fmt.Sprintf("%.40q", s.Name)
		if s.Hidden {
			name += " (hidden)"
		}
		names = append(names, name)
	}
	return joinNames(names)
}

// sheetTable is what a first pass finds out about a sheet.
type sheetTable struct {
	*xlsx.Sheet
	urls   int          // the cells with a URL or a hyperlink
	hidden map[int]bool // by the number of the row
	err    error        // why the sheet cannot be read
}

func scanSheet(sheet *xlsx.Sheet) *sheetTable {
	t := &sheetTable{Sheet: sheet, hidden: map[int]bool{}}
	t.err = sheet.Scan(func(row xlsx.Row) {
		if row.Hidden {
			t.hidden[row.Number] = true
		}

		for _, cell := range row.Cells {
			if cell.Link != "" || isWebURL(cell.Text) {
				t.urls++
			}
		}
	})

	t.urls = max(t.urls, sheet.Hyperlinks())
	return t
}

// hasLinks reports whether the user may mean this sheet. A cover sheet may mention a single URL.
func (t *sheetTable) hasLinks(o Options) bool {
	opens := func(o Options) bool {
		_, err := t.open(o)
		return err == nil
	}
	return t.err != nil || t.urls > 1 || t.urls == 1 && (opens(o) || opens(Options{}))
}

// The values of sheetText.urlColumn other than a column.
const (
	noColumn  = -1
	anyColumn = -2
)

// open reads the start of the sheet to learn which column has the URLs, because only there does
// a hyperlink replace the text of its cell. If the texts alone do not tell, the hyperlinks may.
func (t *sheetTable) open(o Options) (*File, error) {
	if t.err != nil {
		return nil, t.err
	}
	if t.Height == 1 && t.urls == 0 {
		return nil, ErrNoLinks
	}

	probe, err := t.read(&sheetText{urlColumn: noColumn}, o)
	if err != nil || len(probe.Columns()) == 0 {
		if probe, err = t.read(&sheetText{urlColumn: anyColumn}, o); err != nil {
			return nil, err
		}
	}

	text := &sheetText{left: t.Left, urlColumn: anyColumn}
	if table, ok := probe.source.(*layout); ok {
		text.urlColumn, text.harmless = table.positions()
	}
	if row, err := probe.Next(); err == nil { // a title or a header may have a hyperlink too
		text.firstLine = row.Line
	}
	return t.read(text, o)
}

func (t *sheetTable) read(text *sheetText, o Options) (*File, error) {
	m, err := newMapping(o)
	if err != nil {
		return nil, err
	}
	m.sheet = text
	return m.open(rowfile.CSV(t.Sheet, text.textOf))
}

// positions returns where the rows of a table have their URL, and for each cell whether the
// link is the same without it.
func (t *layout) positions() (url int, harmless []bool) {
	url = t.column(fieldURL)
	if t.rejected {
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
