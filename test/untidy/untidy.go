// Package untidy checks that a reader of rows accounts for every row, whatever people have done to its file.
//
// A test draws a table whose right result it knows. [Check] sorts that table, joins it from two files, drops the
// header, adds a title, pads the lines, reformats or guards the numbers, types ditto marks and bullets, and saves it in
// one or two encodings. The reader must then give the right result, or fail with a message that names the place.
//
// All damage shows in the file. A number that has lost its zeros or its last digits is another valid number, so no
// reader could notice that.
package untidy

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pgregory.net/rapid"
)

// Table is a clean file.
type Table struct {
	Header  []string // nil if the format has neither a header nor a title
	Rows    [][]string
	Numbers []int             // the columns in which a spreadsheet may reformat a number
	Guarded []int             // the columns that an export may protect from spreadsheets, as '0123 or ="0123"
	Dates   []int             // the columns with a date, whose day and month are both below 13
	Notes   []int             // the columns that the reader ignores
	Renamed map[string]string // for a name in Header, another meaning that the column may have in a second file
	Sample  string            // a value that a title may have after a label, or ""
	Want    []string          // the right result, in any order
	IsJSON  bool              // each row has one cell, which is an object; only whole lines and encodings change
}

// Outcome is what a reader has made of a file.
type Outcome struct {
	Applied []string // as in Table.Want
	Failure string   // all that the user sees; "" stands for the exit code 0
}

// place matches a line, a column that the user must choose, or the key by which a restore names a row.
var place = regexp.MustCompile(`\b(line|columns?) \d+|(?m)^link .+: `)

// Check gives read an untidy file of a table, and checks the outcome.
func Check(t *rapid.T, table Table, read func(file string) Outcome) {
	e := &editor{t: t, table: table}
	file := e.save(e.lines())
	t.Logf("the file, without its zero bytes: %q", strings.ReplaceAll(file, "\x00", ""))

	got := read(file)
	slices.Sort(got.Applied)
	want := slices.Sorted(slices.Values(table.Want))

	switch {
	case got.Failure == "" && !slices.Equal(got.Applied, want):
		t.Fatalf("the reader has succeeded with\n%q, want\n%q", got.Applied, want)
	case got.Failure == "" && e.mustFail:
		t.Fatalf("the reader has accepted a second header with other columns")
	case got.Failure == "":
	case !e.isDoubtful:
		t.Fatalf("the reader has refused a file that leaves no doubt: %s", got.Failure)
	case !place.MatchString(got.Failure):
		t.Fatalf("the message names no place: %s", got.Failure)
	case (e.isUnreadable || e.mustFail) && len(got.Applied) > 0:
		t.Fatalf("the reader has applied %q before it found a fault of the whole file: %s", got.Applied, got.Failure)
	}
}

// editor does to a table what people do.
type editor struct {
	t     *rapid.T
	table Table

	mayDropHeaders bool
	isSorted       bool
	isDoubtful     bool // the reader may refuse rows or the file
	isUnreadable   bool // the encoding is damaged
	mustFail       bool // a second header has other columns
}

// sometimes is true for about one file in four.
func (e *editor) sometimes(what string) bool {
	return rapid.SampledFrom([]bool{false, false, true, false}).Draw(e.t, what)
}

// damages is sometimes for a change that a reader may refuse.
func (e *editor) damages(what string) bool {
	isDone := e.sometimes(what)
	e.isDoubtful = e.isDoubtful || isDone
	return isDone
}

func (e *editor) pick(what string, choices ...string) string {
	return rapid.SampledFrom(choices).Draw(e.t, what)
}

// lines returns the lines of the file, without their ends.
func (e *editor) lines() []string {
	rows := e.table.Rows
	comma := e.pick("separator", ",", ";", "\t")

	// Above a header, a row such as "Note:,https://…" is a title.
	hasLabel := slices.ContainsFunc(slices.Concat(rows...), func(cell string) bool { return strings.HasSuffix(cell, ":") })
	e.isSorted = !hasLabel && e.damages("sort")
	e.mayDropHeaders = !hasLabel && e.damages("drop headers")

	cut := len(rows)
	if len(rows) > 1 && e.sometimes("join") {
		cut = rapid.IntRange(1, len(rows)-1).Draw(e.t, "rows of the first file")
	}
	lines, header := e.part(rows[:cut], comma, nil)
	if cut < len(rows) {
		second := comma
		if !e.mayDropHeaders { // only a header shows that the comma in "?q=a,b" separates cells
			second = e.pick("second separator", comma, comma, ",", ";")
		}
		more, _ := e.part(rows[cut:], second, &header)
		mark := e.pick("second mark", "", "\ufeff")
		more[0] = mark + more[0]
		lines = append(lines, more...)
		e.isDoubtful = e.isDoubtful || second != comma || mark != "" && e.table.IsJSON
	}

	if e.isSorted {
		return rapid.Permutation(lines).Draw(e.t, "order") // as by any column
	}
	return lines
}

// part returns the lines of one of the joined files, and its header. first is the header of the file before it, or nil.
func (e *editor) part(rows [][]string, comma string, first *[]string) (lines, header []string) {
	if e.table.IsJSON {
		if e.damages("add a comment") {
			lines = append(lines, "// our export")
		}
		return append(lines, slices.Concat(rows...)...), nil
	}

	rows = e.retype(rows)
	hasHeader := e.table.Header != nil && !(e.mayDropHeaders && rapid.Bool().Draw(e.t, "drop this header"))
	if hasHeader {
		header = slices.Clone(e.table.Header)
		rows = slices.Insert(rows, 0, header)
	}
	if hasHeader && !e.mayDropHeaders {
		e.changeColumns(rows, first)
	}

	if e.table.Header != nil && e.sometimes("add a title") {
		lines = append(lines, e.title(comma, first == nil))
	}

	quotesAll := e.sometimes("quote all cells")
	for _, row := range rows {
		lines = append(lines, line(row, comma, quotesAll))
	}
	if e.table.Header == nil && e.sometimes("copy from a document") {
		form := e.pick("form of an item", "- %s", "• %s", "1.\t%s", "“%s”", "* ‘%s’")
		for i := range lines {
			lines[i] = fmt.Sprintf(form, lines[i])
		}
	}

	// Without a header that has it too, a single separator may be the end of a URL or a title.
	if e.damages("pad") {
		padding := e.pick("padding", ";;", ",,", ";;;", "\t\t", "  ", ";")
		if padding == ";" && !hasHeader && len(rows) < len(e.table.Rows) {
			padding = ";;"
		}
		for i := range lines {
			lines[i] += padding
		}
	}
	return lines, header
}

// changeColumns may reverse or rename the columns of rows that begin with a header. Only a header shows that.
func (e *editor) changeColumns(rows [][]string, first *[]string) {
	if e.sometimes("reverse the columns") {
		for _, row := range rows {
			slices.Reverse(row)
		}
	}
	if first == nil {
		return
	}

	header := rows[0]
	if !e.isSorted && e.sometimes("rename columns") { // sorted rows would not show which header is theirs
		var renamed []string
		for _, name := range header {
			renamed = append(renamed, cmp.Or(e.table.Renamed[name], name))
		}
		if !slices.Equal(renamed, *first) { // or the new names would hide that the columns are reversed
			copy(header, renamed)
		}
	}
	if !slices.Equal(header, *first) {
		e.isDoubtful = true
		e.mustFail = !e.isSorted
	}
}

// title returns a line above a header. Anywhere but at the top of the file, a reader may refuse it as a row.
func (e *editor) title(comma string, isFirst bool) string {
	titles := []string{"Our spring sale", "Orders of May 2026", "Exported on:" + comma + "2026-05-01"}
	if e.table.Sample != "" && isFirst && !e.isSorted && !e.mayDropHeaders {
		titles = append(titles, "For example:"+comma+e.table.Sample)
	}

	title := e.pick("title", titles...)
	mayHideColumn := e.table.Sample == "" && strings.Contains(title, comma) // its date can be in a column of keys
	e.isDoubtful = e.isDoubtful || !isFirst || mayHideColumn
	return title
}

// ditto stands for a cell that is a single quote, which somebody has typed without doubling it.
const ditto = "\x00"

func line(cells []string, comma string, quotesAll bool) string {
	cells = slices.Clone(cells)
	for i, cell := range cells {
		if cell == ditto {
			cells[i] = `"`
		} else if quotesAll || strings.ContainsAny(cell, comma+"\"\n") {
			cells[i] = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
	}
	return strings.Join(cells, comma)
}

var number = regexp.MustCompile(`^[1-9]\d{3,}$`)

// retype returns a copy of the rows, in which a person or a program may have rewritten some columns.
func (e *editor) retype(rows [][]string) (copied [][]string) {
	for _, row := range rows {
		copied = append(copied, slices.Clone(row))
	}
	change := func(columns []int, to func(cell string) string) {
		column := rapid.SampledFrom(columns).Draw(e.t, "column")
		for _, row := range copied {
			row[column] = to(row[column])
		}
	}

	switch table := e.table; {
	case table.Numbers != nil && e.damages("reformat"):
		change(table.Numbers, rapid.SampledFrom(formats).Draw(e.t, "format").apply)
	case table.Guarded != nil && e.sometimes("guard"):
		guard := e.pick("form of the guard", "'%s", `="%s"`)
		change(table.Guarded, func(cell string) string { return fmt.Sprintf(guard, cell) })
	case table.Dates != nil && e.damages("localize dates"):
		change(table.Dates, func(cell string) string { return cell[5:7] + "/" + cell[8:10] + "/" + cell[:4] })
	}

	switch {
	case e.table.Notes == nil:
	case e.damages("type ditto marks"):
		change(e.table.Notes, func(cell string) string { return e.pick("note", ditto, ditto, cell) })
	case e.sometimes("write notes of two lines"):
		change(e.table.Notes, func(cell string) string { return e.pick("note", "paid\nin cash", cell) })
	}
	return copied
}

// numberFormat is how a program writes a whole number.
type numberFormat struct{ point, exponent, thousands, decimals string }

var formats = []numberFormat{
	{point: ".", exponent: "E+"}, // Excel
	{point: ",", exponent: "E+"},
	{point: ".", exponent: "e+"}, // R
	{decimals: ".0"},             // pandas
	{decimals: ",00"},
	{thousands: ","},
	{thousands: "."},
	{thousands: "\u00a0"},
	{thousands: "'"},
	{thousands: ",", decimals: ".00"},
}

func (f numberFormat) apply(digits string) string {
	if !number.MatchString(digits) {
		return digits
	}
	if f.exponent != "" {
		mantissa := strings.TrimRight(digits[:1]+f.point+digits[1:min(len(digits), 6)], "0")
		return fmt.Sprintf("%s%s%02d", strings.TrimSuffix(mantissa, f.point), f.exponent, len(digits)-1)
	}

	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + f.thousands + digits[at:]
	}
	return digits + f.decimals
}
