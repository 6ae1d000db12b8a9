package xlsx

import (
	"cmp"
	"io"
	"slices"
	"strconv"
	"strings"
)

// Sheet is a worksheet.
type Sheet struct {
	Name   string
	Hidden bool

	// Scan sets these.
	Left, Right int // the first column with a value, and the one after the last
	Height      int // the number of rows with values

	book          *Workbook
	part          string
	links, merged []span // by their first rows
}

// place is the row of a cell, from 1, and its column, from 0.
type place struct{ row, column int }

// span is a rectangle of cells that are merged, or have a hyperlink.
type span struct {
	first, last place
	link        string
}

// Scan reads the whole sheet and calls visit with each row. Call it once, before Rows. That way a damaged
// sheet is refused before any row is used.
//
// The file lists hyperlinks and merged cells after all rows. So the rows that visit gets lack both. Scan
// remembers them for later calls of Rows.
func (s *Sheet) Scan(visit func(Row)) error {
	related, err := s.book.relations(s.part)
	if err != nil {
		return err
	}

	var links, merged []span
	rows := s.Rows()
	rows.other = func(x *scanner) error {
		if x.start != "hyperlink" && x.start != "mergeCell" {
			return nil
		}

		area, ok := parseSpan(x.attr("ref"))
		if x.start == "mergeCell" {
			if !ok || area.last.row == area.first.row {
				return nil
			}
			area.last.column = area.first.column
			merged = append(merged, area)
			return s.book.keep(entrySize)
		}

		area.link = related.byID[x.attr("id")].target
		if !ok || area.link == "" { // it leads to another cell
			return nil
		}

		size := entrySize
		if fragment := x.attr("location"); fragment != "" {
			area.link += "#" + fragment
			size += len(area.link)
		}

		links = append(links, area)
		return s.book.keep(size)
	}

	for {
		row, err := rows.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			return err
		}

		left := slices.IndexFunc(row.Cells, func(c Cell) bool { return c.Text != "" })
		if s.Height == 0 || left < s.Left {
			s.Left = left
		}
		s.Right = max(s.Right, len(row.Cells))
		s.Height++
		visit(row)
	}

	byRow := func(a, b span) int { return cmp.Compare(a.first.row, b.first.row) }
	slices.SortStableFunc(links, byRow)
	slices.SortStableFunc(merged, byRow)
	s.links, s.merged = links, merged
	return nil
}

// Hyperlinks returns the number of hyperlinks that Scan has found, apart from formulas.
func (s *Sheet) Hyperlinks() int { return len(s.links) }

// IsEmpty reports whether the sheet can be read and has no values.
func (s *Sheet) IsEmpty() bool {
	_, err := s.Rows().Next()
	return err == io.EOF
}

// parsePlace parses a reference such as B7.
func parsePlace(ref string) (p place, ok bool) {
	letters := 0
	for ; letters < min(len(ref), 3) && ref[letters] >= 'A' && ref[letters] <= 'Z'; letters++ {
		p.column = 26*p.column + int(ref[letters]-'A') + 1
	}
	row, err := strconv.Atoi(ref[letters:])
	return place{row, p.column - 1}, err == nil && letters > 0
}

// parseSpan parses a reference such as B7 or B7:C9.
func parseSpan(ref string) (s span, ok bool) {
	from, to, _ := strings.Cut(ref, ":")
	if s.first, ok = parsePlace(from); ok {
		s.last, ok = parsePlace(cmp.Or(to, from))
	}
	return s, ok
}

// ColumnName returns the letters of a column, from 0.
func ColumnName(column int) (name string) {
	for ; column >= 0; column = column/26 - 1 {
		name = string(rune('A'+column%26)) + name
	}
	return name
}

// cover tells which span a cell belongs to, for rows in ascending order.
type cover struct {
	ahead    []span
	byColumn [maxColumns]*span
}

func (c *cover) at(p place) *span {
	for ; len(c.ahead) > 0 && c.ahead[0].first.row <= p.row; c.ahead = c.ahead[1:] {
		for s, i := &c.ahead[0], c.ahead[0].first.column; i <= min(s.last.column, maxColumns-1); i++ {
			c.byColumn[i] = s
		}
	}
	if s := c.byColumn[p.column]; s != nil && p.row <= s.last.row {
		return s
	}
	return nil
}
