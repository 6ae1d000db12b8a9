// Package untidy checks that a reader of rows accounts for every row, whatever people have done to its file.
//
// A test draws a table whose right result it knows. [Check] sorts that table, joins it from two files, drops the
// header, adds a title, pads the lines, reformats the numbers, and saves it in one or two encodings. The reader must
// then give the right result, or fail with a message that names the place.
//
// All damage shows in the file. A number that has lost its zeros or its last digits is another valid number, so no
// reader could notice that.
package untidy

import (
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
	Numbers []int    // the columns in which a spreadsheet may reformat a number
	Want    []string // the right result, in any order
	IsJSON  bool     // each row has one cell, which is an object; only whole lines and encodings change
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
	case got.Failure == "":
	case !e.isDoubtful:
		t.Fatalf("the reader has refused a file that leaves no doubt: %s", got.Failure)
	case !place.MatchString(got.Failure):
		t.Fatalf("the message names no place: %s", got.Failure)
	case e.isUnreadable && len(got.Applied) > 0:
		t.Fatalf("the reader has applied %q before it found a fault of the whole file: %s", got.Applied, got.Failure)
	}
}

// editor does to a table what people do.
type editor struct {
	t     *rapid.T
	table Table

	mayDropHeaders bool
	isDoubtful     bool // the reader may refuse rows or the file
	isUnreadable   bool // the encoding is damaged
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

	cut := len(rows)
	if len(rows) > 1 && e.damages("join") {
		cut = rapid.IntRange(1, len(rows)-1).Draw(e.t, "rows of the first file")
	}
	e.mayDropHeaders = e.damages("drop headers")
	lines := e.part(rows[:cut], comma)
	if cut < len(rows) {
		if !e.mayDropHeaders { // only a header shows that the comma in "?q=a,b" separates cells
			comma = e.pick("second separator", comma, comma, ",", ";")
		}
		second := e.part(rows[cut:], comma)
		second[0] = e.pick("second mark", "", "\ufeff") + second[0]
		lines = append(lines, second...)
	}

	if e.damages("sort") {
		return rapid.Permutation(lines).Draw(e.t, "order") // as by any column
	}
	return lines
}

// part returns the lines of one of the joined files.
func (e *editor) part(rows [][]string, comma string) (lines []string) {
	if e.table.IsJSON {
		return slices.Concat(rows...)
	}

	rows = e.reformat(rows)
	hasHeader := e.table.Header != nil && !(e.mayDropHeaders && rapid.Bool().Draw(e.t, "drop this header"))
	if hasHeader {
		rows = slices.Insert(rows, 0, slices.Clone(e.table.Header))
	}
	if hasHeader && !e.mayDropHeaders && e.sometimes("reverse the columns") { // only a header shows the order
		for _, row := range rows {
			slices.Reverse(row)
		}
	}

	if e.table.Header != nil && e.sometimes("add a title") {
		lines = append(lines, e.pick("title", "Our spring sale", "Orders of May 2026", "Exported on:"+comma+"2026-05-01"))
		e.isDoubtful = e.isDoubtful || strings.Contains(lines[0], comma) // its date can be in a column of keys
	}

	quotesAll := e.sometimes("quote all cells")
	for _, row := range rows {
		lines = append(lines, line(row, comma, quotesAll))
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
	return lines
}

func line(cells []string, comma string, quotesAll bool) string {
	for i, cell := range cells {
		if quotesAll || strings.ContainsAny(cell, comma+`"`) {
			cells[i] = `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
		}
	}
	return strings.Join(cells, comma)
}

var number = regexp.MustCompile(`^[1-9]\d{3,}$`)

// reformat returns a copy of the rows, in which a program may have rewritten the numbers of a column.
func (e *editor) reformat(rows [][]string) (copied [][]string) {
	for _, row := range rows {
		copied = append(copied, slices.Clone(row))
	}
	if len(e.table.Numbers) == 0 || !e.damages("reformat") {
		return copied
	}

	column := rapid.SampledFrom(e.table.Numbers).Draw(e.t, "column")
	format := rapid.SampledFrom(formats).Draw(e.t, "format")
	for _, row := range copied {
		if number.MatchString(row[column]) {
			row[column] = format.apply(row[column])
		}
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
	if f.exponent != "" {
		mantissa := strings.TrimRight(digits[:1]+f.point+digits[1:min(len(digits), 6)], "0")
		return fmt.Sprintf("%s%s%02d", strings.TrimSuffix(mantissa, f.point), f.exponent, len(digits)-1)
	}

	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + f.thousands + digits[at:]
	}
	return digits + f.decimals
}
