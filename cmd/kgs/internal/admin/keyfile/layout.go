package keyfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// layout says where in a line the key is. The zero value is a list with one value per line.
type layout struct {
	separator rune
	width     int    // the number of cells in a row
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

	// psql and sqlite3 do not quote a separator in a cell. It moves the key to another column.
	cells := splitCells(text, l.separator)
	if len(cells) != l.width {
		fault = fmt.Sprintf("it has %s, other rows have %d", display.Plural(len(cells)-1, "separator"), l.width-1)
		return strings.TrimFunc(text, isBlank), fault
	}
	return cells[l.column], ""
}

func (l layout) hasSeveralValues(row line) bool {
	return len(slices.DeleteFunc(splitCells(row.text, l.separator), func(cell string) bool { return cell == "" })) > 1
}

// table is the start of a file with several columns.
type table struct {
	separator rune
	rows      [][]string // those that are as wide as most
	first     int        // index of the first column: 1 if a frame begins each row, as in the output of mysql
}

// maxColumns is more than a table of any database has.
const maxColumns = 5000

// findLayout decides where the keys are.
func (r *Reader) findLayout() (layout, error) {
	t, isTable := findTable(r.sample)
	namesList := slices.ContainsFunc(r.sample[:min(len(r.sample), maxHeaders)], func(l line) bool {
		return r.isChoice(soleValue(l.text))
	})

	switch {
	case isTable && t.width() > maxColumns:
		return layout{}, fmt.Errorf("the lines have %d cells each, as in a dump of a database: write one key per line", t.width())
	case namesList && (!isTable || len(t.columns()) == 1):
		return layout{}, nil
	case isTable && r.choice != "":
		return t.choose(r.choice)
	case r.choice != "" && r.choice != "1":
		return layout{}, fmt.Errorf("--column %s: the file has only one column; leave out --column", r.choice)
	case !isTable || areGroupedNumbers(r.sample):
		return layout{}, nil
	}

	// An exclusion cannot be undone, so a doubt should come up before the first key is sent.
	if err := r.readAhead(aheadLines, aheadBytes); err != nil {
		return layout{}, err
	}
	if !slices.ContainsFunc(r.sample, t.layoutOf(0).hasSeveralValues) {
		return layout{}, nil
	}

	r.detector = newDetector(t, r.form)
	for _, l := range r.sample {
		r.detector.add(l)
	}
	column, err := r.detector.column()
	return t.layoutOf(column), err
}

// areGroupedNumbers reports whether most lines are numbers such as 100,001. Their commas do not
// separate columns.
func areGroupedNumbers(sample []line) bool {
	count := 0
	for _, l := range sample {
		if groupedNumber().MatchString(soleValue(l.text)) {
			count++
		}
	}
	return 2*count > len(sample)
}

// findTable returns the lines as a table, if a separator splits most of them.
func findTable(sample []line) (best table, ok bool) {
	bestScore := 0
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
		if 2*agreeing <= len(sample) {
			continue
		}

		rows = slices.DeleteFunc(rows, func(row []string) bool { return len(row) != usualWidth })
		t := table{separator: separator, rows: rows}

		// Without a frame, a row starts with a bar if its first cell is empty.
		isFramed := slices.ContainsFunc(sample, func(l line) bool {
			return l.isUnderlined || strings.HasPrefix(l.text, string(separator)+" ")
		})
		if (separator == '|' || separator == '│') && isFramed && !t.hasContent(0) && !t.hasContent(usualWidth-1) {
			t.first = 1
		}

		// A separator between values beats one that only ends the lines.
		score := agreeing + len(sample)*oneIf(len(t.columns()) > 1)
		if score > bestScore {
			best = t
			bestScore = score
		}
	}

	return best, bestScore > 0
}

func (t table) width() int { return len(t.rows[0]) }

// columns returns the indexes of the columns that have content.
func (t table) columns() (indexes []int) {
	for column := range t.width() {
		if t.hasContent(column) {
			indexes = append(indexes, column)
		}
	}
	return indexes
}

func (t table) hasContent(column int) bool {
	return slices.ContainsFunc(t.rows, func(row []string) bool { return row[column] != "" })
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
		matches = []int{number - 1 + t.first}
	}
	if len(matches) != 1 || matches[0] < t.first || matches[0] >= t.width()-t.first {
		return layout{}, fmt.Errorf("--column %s: want the name or the number of one of the columns %s", choice, t.names(t.columns()))
	}
	return t.layoutOf(matches[0]), nil
}

func (t table) layoutOf(column int) layout {
	return layout{separator: t.separator, width: t.width(), column: column, name: t.names([]int{column})}
}

// maxNames limits the columns that a message names.
const maxNames = 8

// names describes columns by their numbers and their first cells.
func (t table) names(columns []int) string {
	var names []string
	for _, column := range columns[:min(len(columns), maxNames)] {
		name := strconv.Itoa(column + 1 - t.first)
		if top := t.rows[0]; top[column] != "" {
			name += fmt.Sprintf(" (%.30q)", top[column])
		}
		names = append(names, name)
	}

	if len(columns) > maxNames {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}
