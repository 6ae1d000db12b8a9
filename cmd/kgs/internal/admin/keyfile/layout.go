package keyfile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// layout says where in a line the key is. The zero value is a list with one value per line.
type layout struct {
	rowfile.Shape
	column int    // index into the cells
	name   string // of the column, for people
}

func (t layout) isTable() bool { return t.Separator != 0 }

// maxColumns is more than a table of any database has.
const maxColumns = 5000

// findLayout decides where the keys are.
func (r *Reader) findLayout() (layout, error) {
	shape, isTable := rowfile.FindShape(r.rows.Ahead)
	t := layout{Shape: shape}
	namesList := slices.ContainsFunc(r.rows.Ahead[:min(len(r.rows.Ahead), rowfile.HeaderRows)], func(l rowfile.GridLine) bool {
		return r.isChoice(l.Value())
	})

	switch {
	case isTable && t.Width() > maxColumns:
		return layout{}, fmt.Errorf("the lines have %d cells each, as in a dump of a database: write one key per line", t.Width())
	case namesList && (!isTable || len(t.Columns()) == 1):
		return layout{}, nil
	case isTable && r.choice != "":
		return t.choose(r.choice)
	case r.choice != "" && r.choice != "1":
		return layout{}, fmt.Errorf("--column %s: the file has only one column; leave out --column", r.choice)
	case !isTable || areGroupedNumbers(r.rows.Ahead):
		return layout{}, nil
	}

	// An exclusion cannot be undone, so a doubt should come up before the first key is sent.
	if err := r.rows.ReadAhead(aheadLines, aheadBytes); err != nil {
		return layout{}, err
	}
	if !slices.ContainsFunc(r.rows.Ahead, t.HasSeveralValues) {
		return layout{}, nil
	}

	r.detector = newDetector(t, r.form)
	for _, l := range r.rows.Ahead {
		r.detector.add(l)
	}
	column, err := r.detector.column()
	return t.at(column), err
}

// areGroupedNumbers reports whether most lines are numbers such as 100,001. Their commas do not
// separate columns.
func areGroupedNumbers(sample []rowfile.GridLine) bool {
	count := 0
	for _, l := range sample {
		if rowfile.IsGrouped(l.Value()) {
			count++
		}
	}
	return 2*count > len(sample)
}

// choose returns the layout for a column's name or number.
func (t layout) choose(choice string) (layout, error) {
	var matches []int
	for _, row := range t.Rows[:min(len(t.Rows), rowfile.HeaderRows)] { // a spreadsheet pads a title to the width of its table
		for column, cell := range row {
			if strings.EqualFold(cell, choice) {
				matches = append(matches, column)
			}
		}
		if matches != nil {
			break
		}
	}

	if number, err := strconv.Atoi(choice); err == nil {
		matches = []int{number - 1 + t.First}
	}
	if len(matches) != 1 || matches[0] < t.First || matches[0] >= t.Width()-t.First {
		return layout{}, fmt.Errorf("--column %s: want the name or the number of one of the columns %s", choice, t.names(t.Columns()))
	}
	return t.at(matches[0]), nil
}

func (t layout) at(column int) layout {
	return layout{Shape: t.Shape, column: column, name: t.names([]int{column})}
}

// maxNames limits the columns that a message names.
const maxNames = 8

// names describes columns by their numbers and their first cells.
func (t layout) names(columns []int) string {
	var names []string
	for _, column := range columns[:min(len(columns), maxNames)] {
		name := strconv.Itoa(column + 1 - t.First)
		if top := t.Rows[0]; top[column] != "" {
			name += fmt.Sprintf(" (%.30q)", top[column])
		}
		names = append(names, name)
	}

	if len(columns) > maxNames {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}
