package keyfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// layout says where in a line the key is. The zero value is a list with one value per line.
type layout struct {
	separator rune
	column    int    // index into the cells
	name      string // of the column, for people
}

func (l layout) isTable() bool { return l.separator != 0 }

// keyOf returns the text that should be a key. If the line has none, it returns the line and a
// fault.
func (l layout) keyOf(text string) (key, fault string) {
	if !l.isTable() {
		return soleValue(text), ""
	}

	cells := splitCells(text, l.separator)
	if l.column >= len(cells) || cells[l.column] == "" {
		fault = "it has nothing in column " + l.name
		if strings.Count(text, `"`)%2 == 1 {
			fault += "; if cells have line breaks, export only that column"
		}
		return strings.TrimFunc(text, isBlank), fault
	}
	return cells[l.column], ""
}

// table is the start of a file with several columns.
type table struct {
	separator rune
	rows      [][]string // from the first line that is as wide as most
	first     int        // index of the first column: 1 if a frame begins each row, as in the output of mysql
}

// findLayout decides from the first lines where the keys are. choice is the column that the
// user has named, or "".
func findLayout(sample []line, form Form, choice string) (layout, error) {
	t, isTable := findTable(sample)
	switch {
	case !isTable && (choice == "" || choice == "1" || hasHeader(sample, choice)):
		return layout{}, nil
	case !isTable:
		return layout{}, fmt.Errorf("--column %s: the file has only one column; leave out --column", choice)
	case choice != "":
		return t.choose(choice)
	}

	// A column of damaged keys counts too. Otherwise one of postal codes could win against it.
	var candidates []int
	for _, column := range t.columns() {
		if t.hasKeys(column, form) {
			candidates = append(candidates, column)
		}
	}

	switch len(candidates) {
	case 1:
		return t.layoutOf(candidates[0]), nil
	case 0:
		return layout{}, fmt.Errorf("the file has the columns %s, and none starts with keys of this key space: "+
			"check --keyspace, or name the column with --column", t.names(t.columns()))
	}
	return layout{}, fmt.Errorf("the columns %s could all have keys: name one with --column, or write one key per line",
		t.names(candidates))
}

func hasHeader(sample []line, name string) bool {
	return slices.ContainsFunc(sample[:min(len(sample), maxHeaders)], func(l line) bool {
		return strings.EqualFold(soleValue(l.text), name)
	})
}

// findTable returns the lines as a table, if a separator splits most of them and several
// columns have content.
func findTable(sample []line) (best table, ok bool) {
	mostAgreeing := 0
	for _, separator := range separators {
		var rows [][]string
		rowsByWidth := map[int]int{}
		usualWidth := 0
		for _, l := range sample {
			row := splitCells(l.text, separator)
			rows = append(rows, row)
			if len(row) == 1 {
				continue
			}
			rowsByWidth[len(row)]++
			if rowsByWidth[len(row)] > rowsByWidth[usualWidth] {
				usualWidth = len(row)
			}
		}

		agreeing := rowsByWidth[usualWidth]
		if 2*agreeing <= len(sample) || agreeing <= mostAgreeing {
			continue
		}

		start := slices.IndexFunc(rows, func(row []string) bool { return len(row) == usualWidth })
		t := table{separator: separator, rows: rows[start:]}
		if (separator == '|' || separator == '│') && !t.hasContent(0) {
			t.first = 1
		}
		if len(t.columns()) > 1 {
			best = t
			mostAgreeing = agreeing
		}
	}

	return best, mostAgreeing > 0
}

// columns returns the indexes of the columns that have content.
func (t table) columns() (indexes []int) {
	width := 0
	for _, row := range t.rows {
		width = max(width, len(row))
	}

	for column := range width {
		if t.hasContent(column) {
			indexes = append(indexes, column)
		}
	}
	return indexes
}

func (t table) hasContent(column int) bool {
	return slices.ContainsFunc(t.rows, func(row []string) bool { return column < len(row) && row[column] != "" })
}

// hasKeys reports whether a column has keys, even damaged ones. A name in the first row does
// not count.
func (t table) hasKeys(column int, form Form) bool {
	filled, forgiven := 0, 0
	for i, row := range t.rows {
		if column >= len(row) || row[column] == "" || i == 0 && len(t.rows) > 1 && looksLikeName(row[column]) {
			continue
		}
		if form.resembles(row[column]) {
			return true
		}

		filled++
		if form.mayForgive(row[column]) {
			forgiven++
		}
	}

	return 2*forgiven > filled // a few names and addresses have the letters of a key too
}

// choose returns the layout for a column's name or number.
func (t table) choose(choice string) (layout, error) {
	var matches []int
	for _, row := range t.rows[:min(len(t.rows), maxHeaders)] { // a spreadsheet pads a title to the width of its table
		for column, cell := range row {
			if strings.EqualFold(cell, choice) && !slices.Contains(matches, column) {
				matches = append(matches, column)
			}
		}
	}

	if number, err := strconv.Atoi(choice); err == nil {
		matches = slices.DeleteFunc(t.columns(), func(column int) bool { return t.number(column) != number })
	}
	if len(matches) != 1 {
		return layout{}, fmt.Errorf("--column %s: want the name or the number of one of the columns %s", choice, t.names(t.columns()))
	}
	return t.layoutOf(matches[0]), nil
}

func (t table) layoutOf(column int) layout {
	return layout{separator: t.separator, column: column, name: t.names([]int{column})}
}

// number returns the number under which people know a column.
func (t table) number(column int) int { return column + 1 - t.first }

// maxNames limits the columns that a message names.
const maxNames = 8

// names describes columns by their numbers and their first cells.
func (t table) names(columns []int) string {
	var names []string
	for _, column := range columns[:min(len(columns), maxNames)] {
		name := strconv.Itoa(t.number(column))
		if top := t.rows[0]; column < len(top) && top[column] != "" {
			name += fmt.Sprintf(" (%.30q)", top[column])
		}
		names = append(names, name)
	}

	if len(columns) > maxNames {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}
