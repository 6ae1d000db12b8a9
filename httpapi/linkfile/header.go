package linkfile

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// titleLines is the number of lines in which to look for the header row, without empty ones.
// Only titleURLs of those above it may have URLs.
const titleLines, titleURLs = rowfile.HeaderRows, 5

// candidate is a row at the start of a table, read as if it were the header.
type candidate struct {
	*layout
	first, last int // its lines in the preview

	width  int // see widthOf
	covers int // its width in the columns that the rows with URLs fill

	known   int    // names of fields
	means   []bool // by column: the name is that of a field or of a risk
	isNamed bool   // by the user, or by kgs in a file of rejected rows

	hasURL     bool // it may be a link, so it is no header
	belowBlank bool
}

// rank orders candidates. Each member counts only if those before it are equal.
type rank struct {
	known   int // 0 for a single name, because a title or a cell can be "Links"
	covers  int
	meaning int
	width   int
}

// The values of rank.meaning, unless no name means anything.
const (
	meansSomething = 1 + iota
	meansURL
)

func (r rank) exceeds(other rank) bool {
	return cmp.Or(r.known-other.known, r.covers-other.covers, r.meaning-other.meaning, r.width-other.width) > 0
}

func (c *candidate) rank() rank {
	r := rank{covers: c.covers, width: c.width}
	if c.isNamed {
		r.known = MaxLine + c.known // more than a row has cells
	} else if c.known > 1 {
		r.known = c.known
	}
	if c.has(fieldURL) {
		r.meaning = meansURL
	} else if slices.Contains(c.means, true) {
		r.meaning = meansSomething
	}
	return r
}

// findHeader returns the header row, or nil: the row with the most known names, or else the first
// one that is as wide as the table. Which column has the URLs is a later question, so that a row
// without a URL does not become the header by standing above the first URL.
//
// above are the rows that the import skips.
func (m *mapping) findHeader(p preview, try string) (header *candidate, above []*candidate) {
	filled := filledColumns(p, try)

	var s headerSearch
	for next := 0; next < len(p.lines) && len(s.seen) < titleLines && s.urls <= titleURLs; {
		c := m.candidateAt(p, next, try, filled)
		next = c.last + 1
		if c.layout == nil {
			continue
		}
		if s.endsAt(c, p.lines[next:]) {
			break
		}

		c.belowBlank = len(s.seen) > 0 && p.at[c.first] > p.at[s.seen[len(s.seen)-1].last]+1
		s.add(c)
	}
	return s.header, s.above
}

// headerSearch is what findHeader has learned from the rows so far.
type headerSearch struct {
	seen    []*candidate
	best    rank // the highest of all rows, including those with URLs
	urls    int  // the number of rows with a URL
	inTable bool // such a row has followed the header

	header *candidate
	above  []*candidate
}

// endsAt reports whether neither c nor the lines below it can have the header: the links of a
// sure header have begun, or the last URL has passed.
func (s *headerSearch) endsAt(c *candidate, below [][]byte) bool {
	if c.hasURL {
		return s.header != nil && s.header.isSure()
	}
	return s.urls > 0 && !slices.ContainsFunc(below, hasURL)
}

// add makes a row the header if it outranks all rows above it, and has no URL.
func (s *headerSearch) add(c *candidate) {
	if c.hasURL {
		s.urls++
		s.inTable = s.header != nil && s.header.width > 1
	}

	if r := s.rankOf(c); r.exceeds(s.best) {
		s.best = r
		if !c.hasURL {
			s.header = c
			s.above = slices.Clip(s.seen)
			s.inTable = false
		}
	}
	s.seen = append(s.seen, c)
}

// rankOf is like c.rank, but does not count words that may be values as names.
func (s *headerSearch) rankOf(c *candidate) rank {
	if c.hasURL {
		r := rank{covers: c.covers, width: c.width}
		// Below a bare URL, "Links" is a heading in a list.
		if c.width == 1 && startsURL().Match(c.headerRow) {
			r.meaning = meansURL
		}
		return r
	}

	looksLikeHeader := c.isNamed || c.known >= 2 && c.has(fieldURL)
	if s.inTable && !looksLikeHeader {
		return rank{covers: c.covers}
	}
	return c.rank()
}

// isSure reports whether the names alone show that a row is a header.
func (c *candidate) isSure() bool {
	return c.isNamed || c.known > 1 || c.covers > 1 && c.has(fieldURL)
}

// rivalOf returns a skipped row that could be the header too, and would give more: links above c,
// or the meaning of a column that c leaves open. It returns nil if there is none.
func (m *mapping) rivalOf(c *candidate, above []*candidate) *candidate {
	if c.isNamed || c.product != generic || c.export {
		return nil
	}

	for at, other := range above {
		isAsWide := other.covers >= c.covers
		mayBeHeader := isAsWide || other.covers > 1 && other.known >= c.known && !c.belowBlank
		if other.width < 2 || !mayBeHeader {
			continue
		}

		addsLinks := isAsWide && !other.hasURL && anyHasURL(above[at:])
		if addsLinks || m.addsMeaning(other, c) {
			return other
		}
	}
	return nil
}

// addsMeaning reports whether other names a column that c leaves open.
func (m *mapping) addsMeaning(other, c *candidate) bool {
	// A narrow row above a name for the URLs is a title, so only a lost restriction is a reason
	// to ask.
	isTitle := other.covers < c.covers && c.has(fieldURL)

	for i, means := range other.means {
		isOpen := i >= len(c.means) || !c.means[i] || c.fields[i] == "" && other.fields[i] != ""
		if means && isOpen && (!isTitle || m.riskOf(other.names[i]) != nil) {
			return true
		}
	}
	return false
}

func anyHasURL(rows []*candidate) bool {
	return slices.ContainsFunc(rows, func(c *candidate) bool { return c.hasURL })
}

// checkSkipped refuses a table whose header is in doubt, and says if skipped rows have content.
// offset is the number of lines before the preview.
func (m *mapping) checkSkipped(p preview, offset int, header *candidate, above []*candidate) error {
	lineOf := func(c *candidate) int { return offset + p.at[c.first] + 1 }
	if rival := m.rivalOf(header, above); rival != nil {
		return fmt.Errorf("line %d or line %d could be the header row: remove the other one",
			lineOf(rival), lineOf(header))
	}

	switch {
	case anyHasURL(above):
		m.note(fmt.Sprintf("line %d is the header row; the URLs above it are not imported", lineOf(header)))
	case slices.ContainsFunc(above, func(c *candidate) bool { return c.width > 1 }):
		m.note(fmt.Sprintf("line %d is the header row; the lines above it are skipped", lineOf(header)))
	}
	return nil
}

// candidateAt reads the row that starts in a line, with the separator that ranks it highest. The
// result has no layout if the row is empty or malformed.
func (m *mapping) candidateAt(p preview, first int, try string, filled map[byte]map[int]bool) *candidate {
	last := first
	for _, comma := range []byte(try) {
		last = max(last, p.recordEnd(first, comma))
	}

	// Spreadsheets keep the line breaks in names, within quotes.
	line := bytes.Join(p.lines[first:last+1], []byte(" "))
	best := &candidate{first: first, last: last}
	if len(bytes.Trim(line, try+`"`+spaces)) == 0 {
		return best
	}

	row := rowfile.Unquoted(line)
	for _, comma := range []byte(try) {
		t := m.headerOf(row, comma)
		if t == nil {
			continue
		}
		t.wrapped = len(row) < len(line) && len(t.names) > 1

		c := &candidate{layout: t, first: first, last: last}
		c.width, c.covers = widthOf(t.names, nil), widthOf(t.names, filled[comma])
		m.readNames(c)
		if best.layout == nil || c.rank().exceeds(best.rank()) {
			best = c
		}
	}

	// Among known names, one may mention a URL.
	best.hasURL = hasURL(row) && (best.known < 2 || slices.ContainsFunc(best.names, startsURL().MatchString))
	return best
}

// readNames finds the names that mean something to kgs.
func (m *mapping) readNames(c *candidate) {
	c.isNamed = c.reasons && c.has(fieldURL)
	c.means = make([]bool, len(c.names))
	for i, name := range c.names {
		word := strings.ToLower(strings.Trim(name, spaces))
		switch {
		case word == "" || hasURL([]byte(word)):
		case c.about[i].chosen || c.about[i].ignored:
			c.isNamed, c.means[i] = true, true
			c.known++
		case liveWords[word] || deadWords[word]: // "active" is more often a value than a name
		case c.fields[i] != "":
			c.means[i] = true
			c.known++
		default:
			c.means[i] = m.riskOf(name) != nil
		}
	}
}

// headerOf reads a row as a header. It returns nil if the row is malformed.
func (m *mapping) headerOf(row []byte, comma byte) *layout {
	t := &layout{Dialect: rowfile.Dialect{Comma: comma}, headerRow: bytes.Clone(row)}
	names, err := t.Split(row)
	if err != nil {
		return nil
	}

	names = slices.Clone(names)
	if len(names) > 1 && normal(names[0]) == reasonColumn {
		names, t.reasons = names[1:], true
		t.headerRow = t.headerRow[rowfile.FieldEnd(row, comma):]
	}
	t.columns, _ = m.columnsOf(names, m.Format, false)
	return t
}

// filledColumns returns for each separator the columns in which a row with a URL has a value.
func filledColumns(p preview, try string) map[byte]map[int]bool {
	filled := map[byte]map[int]bool{}
	for _, comma := range []byte(try) {
		filled[comma] = map[int]bool{}
		d := rowfile.Dialect{Comma: comma}
		for _, row := range p.records(0, comma) {
			if !hasURL(row) {
				continue
			}

			cells, _ := d.Split(rowfile.Unquoted(row))
			for i, cell := range cells {
				if strings.Trim(cell, spaces) != "" {
					filled[comma][i] = true
				}
			}
		}
	}

	return filled
}

// widthOf returns the number of cells in some columns, or in all if none is given. It leaves
// out empty cells, and labels such as "Website:" before their values. The first column of a
// table counts even if its cell is empty, because a column of row numbers has no name.
func widthOf(cells []string, columns map[int]bool) (width int) {
	counts := func(column int) bool { return len(columns) == 0 || columns[column] }
	beforeValue := false
	for i, cell := range slices.Backward(cells) {
		cell = strings.Trim(cell, spaces)
		if cell == "" {
			continue
		}

		hasColon := strings.HasSuffix(cell, ":")
		if counts(i) && !(hasColon && beforeValue) {
			width++
		}
		beforeValue = !hasColon
	}

	if width > 1 && counts(0) && strings.Trim(cells[0], spaces) == "" {
		width++
	}
	return width
}
