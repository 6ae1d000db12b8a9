package display

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/rivo/uniseg"
)

// Table writes output for people. Consecutive rows are aligned. On a terminal, cells with free
// text are shortened to fit the width.
type Table struct {
	w    io.Writer
	to   Terminal
	rows [][]Cell
	err  error // first error of w
}

// Cell is a text in a row. Only free texts, such as URLs and titles, may be shortened. Keys and
// ids remain complete, because people copy them.
type Cell struct {
	Text  string
	Style Style
	free  bool
	spare bool // for a heading: the first columns to be left out if the rows are too wide
}

// Free returns a cell that may be shortened.
func Free(text string) Cell { return Cell{Text: text, free: true} }

// NewTable returns a table that writes to w. The caller must call Flush at the end.
func NewTable(w io.Writer) *Table { return &Table{w: w, to: TerminalOf(w)} }

// Head adds a row of headings. Columns with their name in brackets are left out if the rows are
// too wide.
func (t *Table) Head(names ...string) {
	var row []Cell
	for _, name := range names {
		text := strings.Trim(name, "[]")
		row = append(row, Cell{Text: text, Style: Bold, spare: text != name})
	}
	t.rows = append(t.rows, row)
}

// Row adds a row to the table. Each argument is a Cell, or any other value, which is formatted with fmt.Sprint. An
// empty cell is shown as a dash. Control characters are replaced, so that stored text cannot break the line or send
// commands to the terminal.
func (t *Table) Row(cells ...any) {
	var row []Cell
	for _, value := range cells {
		c, ok := value.(Cell)
		if !ok {
			c.Text = fmt.Sprint(value)
		}

		c.Text = Printable(c.Text)
		if c.Text == "" {
			c.Text = "-"
		}
		row = append(row, c)
	}
	t.rows = append(t.rows, row)
}

// RowIf adds a row if it applies.
func (t *Table) RowIf(applies bool, cells ...any) {
	if applies {
		t.Row(cells...)
	}
}

// Line writes a line outside the table.
func (t *Table) Line(format string, args ...any) { t.StyledLine(plain, format, args...) }

// StyledLine is Line with a style.
func (t *Table) StyledLine(s Style, format string, args ...any) {
	t.Flush()
	t.write(t.to.Paint(s, fmt.Sprintf(format, args...)) + "\n")
}

// gap separates columns.
const gap = "  "

// Flush writes the pending rows. It returns the first error of any write.
func (t *Table) Flush() error {
	if t.to.Width > 0 {
		t.rows = fit(t.rows, t.to.Width)
	}

	widths := columns(t.rows)
	for _, row := range t.rows {
		var line strings.Builder
		for i, c := range row {
			line.WriteString(t.to.Paint(c.Style, c.Text))
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-uniseg.StringWidth(c.Text)) + gap)
			}
		}
		t.write(line.String() + "\n")
	}

	t.rows = nil
	return t.err
}

func (t *Table) write(text string) {
	if t.err == nil {
		_, t.err = io.WriteString(t.w, text)
	}
}

// columns returns the widths of the columns. The last cell of a row does not count, because
// nothing is aligned after it.
func columns(rows [][]Cell) (widths []int) {
	for _, row := range rows {
		for i, c := range row {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			if i < len(row)-1 {
				widths[i] = max(widths[i], uniseg.StringWidth(c.Text))
			}
		}
	}
	return widths
}

// leastFree is the minimum width of shortened columns.
const leastFree = 12

// fit tries to make the rows fit a width: it removes spare columns, then shortens free cells,
// starting with the widest column.
func fit(rows [][]Cell, most int) [][]Cell {
	widths, over := extent(rows, most)
	for i := len(widths) - 1; i >= 0 && over > 0; i-- {
		if i < len(rows[0]) && rows[0][i].spare {
			for r := range rows {
				rows[r] = slices.Delete(rows[r], i, min(i+1, len(rows[r])))
			}
			widths, over = extent(rows, most)
		}
	}

	shrinks := make([]bool, len(widths))
	for _, row := range rows {
		for i, c := range row {
			shrinks[i] = shrinks[i] || c.free
		}
	}

	for ; over > 0; over-- {
		widest := -1
		for i, width := range widths {
			if shrinks[i] && width > leastFree && (widest < 0 || width > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}

	for _, row := range rows {
		for i, c := range row {
			if c.free {
				row[i].Text = shorten(c.Text, widths[i])
			}
		}
	}
	return rows
}

// extent returns the widths of the columns, including last cells, and by how much the table exceeds the given
// maximum width.
func extent(rows [][]Cell, most int) (widths []int, over int) {
	widths = columns(rows)
	for _, row := range rows {
		last := len(row) - 1
		widths[last] = max(widths[last], uniseg.StringWidth(row[last].Text))
	}
	for _, width := range widths {
		over += width + len(gap)
	}
	return widths, over - len(gap) - most
}

// shorten cuts a text that is too wide and adds an ellipsis.
func shorten(text string, width int) string {
	if uniseg.StringWidth(text) <= width {
		return text
	}

	kept, used, state := "", 1, -1
	for rest := text; rest != ""; {
		var cluster string
		var columns int
		cluster, rest, columns, state = uniseg.FirstGraphemeClusterInString(rest, state)
		used += columns
		if used > width {
			break
		}
		kept += cluster
	}

	return kept + "…"
}
