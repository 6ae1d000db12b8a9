package linkfile

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// openText reads a text as a table if it is one, and otherwise as a list of URLs.
func (m *mapping) openText(l *rowfile.Lines, start []byte) (source, error) {
	p := rowfile.NewPreview(start, l.Number+1)
	if m.Format == "urls" && !bytes.Equal(p.Lines[0], bytes.TrimSpace(urlList{}.Header())) {
		return urlList{m: m, lines: l}, m.checkNames()
	}

	t, err := m.findTable(p)
	if err != nil {
		return nil, err
	}
	if t == nil {
		return m.openList(l, p)
	}

	t.Padding = p.Padding
	if t.Padding != "" {
		m.note(fmt.Sprintf("the header ends with %q, which is removed from the end of each row", t.Padding))
	}

	t.findDialect(p.Lines)
	t.Vocabulary = m.vocabulary()
	if t.rejected { // a line with a reason was judged in its own file
		t.IsData = func(row []byte) bool {
			return !isReason(strings.Trim(string(row[:rowfile.FieldEnd(row, t.Comma)]), `"`+rowfile.Separators))
		}
	}
	t.Main = t.column(fieldURL)
	t.pasted = t.product == generic && !t.exact && !t.has(fieldShort) && m.Format != "urls" // not written by a program
	m.bind(t.columns)
	if t.rejected {
		m.excuseNames()
	}

	t.m = m
	t.Start(l, t.firstLine)
	return t, m.checkColumns()
}

func (m *mapping) vocabulary() rowfile.Vocabulary {
	return rowfile.Vocabulary{Meanings: m.meanings, IsData: hasURL, IsValue: isTarget}
}

// meanings returns what the cells of a row mean if the row is the header.
func (m *mapping) meanings(cells []string) []rowfile.Meaning {
	t := m.layoutOf(&rowfile.Header{Names: cells})

	meanings := make([]rowfile.Meaning, len(cells))
	if t.rejected && t.has(fieldURL) {
		meanings[0] = rowfile.Chosen
	}
	for i := range t.names {
		meanings[len(cells)-len(t.names)+i] = m.meaningOf(t.columns, i)
	}
	return meanings
}

func (m *mapping) meaningOf(c *columns, column int) (meaning rowfile.Meaning) {
	name := c.names[column]
	if c.fields[column] == fieldURL {
		meaning |= rowfile.Main
	}
	if startsURL().MatchString(name) {
		meaning |= rowfile.Data
	}

	word := strings.ToLower(strings.Trim(name, spaces))
	switch {
	case word == "" || hasURL([]byte(word)):
		return meaning
	case c.about[column].chosen || c.about[column].ignored:
		return meaning | rowfile.Known | rowfile.Chosen
	case liveWords[word] || deadWords[word]: // "active" is more often a value than a name
		return meaning
	case c.fields[column] != "":
		meaning |= rowfile.Known
	}

	if m.riskOf(name) != nil {
		meaning |= rowfile.Risky
	}
	return meaning
}

// layoutOf returns the layout of the table below a header.
func (m *mapping) layoutOf(h *rowfile.Header) *layout {
	t := &layout{firstLine: h.End + 1}
	t.Table = rowfile.Table{Dialect: rowfile.Dialect{Comma: h.Comma}, Width: len(h.Names), IsWrapped: h.IsWrapped}

	t.Names = h.Names
	hasReasons := len(h.Names) > 1 && isReason(h.Names[0])
	if hasReasons {
		t.Names = h.Names[1:]
	}

	t.columns, _ = m.columnsOf(t.Names, m.Format, false)
	t.rejected = hasReasons
	t.headerRow = bytes.Clone(t.withoutReason(h.Text))
	return t
}

// findTable returns the layout of a table. It returns nil for a list of URLs, and an error if the text is a
// table that cannot be read.
func (m *mapping) findTable(p *rowfile.Preview) (*layout, error) {
	line := p.Number(0)
	h, err := p.FindHeader(m.vocabulary())
	if err != nil {
		return nil, err
	}
	if h == nil {
		t, err := m.findHeadless(p)
		return t, atLine(line, err)
	}

	t, rows := m.layoutOf(h), p.Below(h)
	if name := h.Names[0]; t.rejected && m.fieldOf(name) != "" && !slices.ContainsFunc(t.names, isReason) {
		return nil, fmt.Errorf("line %d: a first column %q is read as the reasons of rejected rows: to import it, rename or move it", h.Line, name)
	}
	if t.has(fieldURL) && !t.isNarrow(rows) {
		return t, cmp.Or(m.checkSkipped(h, t), atLine(h.Line, m.checkTable(t, rows)))
	}
	if !t.has(fieldURL) && m.Format == "" && heads(h, rows) && m.databaseTable(p) == nil {
		err := m.findURLs(t, rows)
		return t, cmp.Or(m.checkSkipped(h, t), atLine(h.Line, err))
	}

	// The row is no header, but a title or a sentence.
	headless, err := m.findHeadless(p)
	if err != nil && t.has(fieldURL) {
		err = errNarrowHeader
	} else if err == errPlainText && h.Width > 1 {
		cells := t.splitAll(rows)
		if slices.ContainsFunc(cells, func(row []string) bool { return len(row) > 1 }) {
			err = m.columnError(t.columns, cells, errNoTargets)
		}
	}
	return headless, atLine(h.Line, err)
}

func isReason(name string) bool { return normal(name) == reasonColumn }

// atLine adds a line to an error, unless that is nil.
func atLine(line int, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("line %d: %w", line, err)
}

// checkSkipped refuses a table whose header is in doubt, and says if skipped rows have content.
func (m *mapping) checkSkipped(h *rowfile.Header, t *layout) error {
	switch rival := h.Rival(); {
	case rival != nil && t.product == generic && !t.export:
		return fmt.Errorf("line %d or line %d could be the header row: remove the other one", rival.Line, h.Line)
	case h.SkipsCells():
		m.note(fmt.Sprintf("line %d is the header row; the lines above it are skipped", h.Line))
	}
	return nil
}

// heads reports whether a row without a name for the URLs is the header of a table, and not a
// sentence above a list.
func heads(c *rowfile.Header, rows [][]byte) bool {
	links := slices.DeleteFunc(slices.Clone(rows), func(row []byte) bool { return !hasURL(row) })
	if len(links) == 0 || c.Width < 2 {
		return false
	}

	if c.Known > 1 || c.Comma == '\t' || isTable(links, c.Comma) { // no sentence has tabs
		return true
	}

	// Each row has the separator, and something suggests that it is no part of the URL.
	isSingle := func(row []byte) bool { return bytes.IndexByte(row, c.Comma) < 0 }
	mayHaveCells := func(row []byte) bool {
		hasScheme := bytes.Contains(row, []byte(":/")) // a bare https:// in a row of hints counts too
		return hasScheme && cellsIn(string(row), c.Comma) > 0
	}
	return !slices.ContainsFunc(links, isSingle) &&
		(c.Has(rowfile.Known|rowfile.Risky) || slices.ContainsFunc(rows, mayHaveCells))
}

// checkTable refuses a table whose header does not fit its rows.
func (m *mapping) checkTable(t *layout, rows [][]byte) error {
	if name := t.duplicate(); name != "" {
		return fmt.Errorf("duplicate column %q", name)
	}

	fits := func(row []byte) bool { return bytes.IndexByte(row, t.Comma) >= 0 || !t.hasOtherComma(row) }
	if len(rows) > 0 && !slices.ContainsFunc(rows, fits) {
		return t.otherCommaError()
	}

	cells := t.splitAll(rows)
	return m.columnError(t.columns, cells, t.checkURLs(cells))
}

// splitAll returns the cells of rows, without the reasons of rejected ones. Malformed rows have
// none.
func (t *layout) splitAll(rows [][]byte) (all [][]string) {
	for _, row := range rows {
		cells, _ := t.Split(t.withoutReason(row))
		all = append(all, slices.Clone(cells))
	}
	return all
}

// isNarrow reports whether the line that was taken for the table's header is too narrow for the rows: it names only one
// column, but some rows have cells to the right of that column. Such a line is probably a title, like "My links" above
// rows with a URL and an alias. Cells to the left of the named column do not count, because they may be row numbers.
func (t *layout) isNarrow(rows [][]byte) bool {
	isNamed := func(name string) bool { return strings.Trim(name, spaces) != "" }
	named := slices.IndexFunc(t.names, isNamed)
	if t.rejected || slices.ContainsFunc(t.names[named+1:], isNamed) {
		return false
	}
	if len(t.names) == 1 {
		return hasCells(rows)
	}
	return slices.ContainsFunc(rows, func(row []byte) bool {
		cells, _ := t.Split(row)
		return len(cells) > named && slices.ContainsFunc(cells[named+1:], isNamed)
	})
}

// uniqueFields must not occur twice under the same name. Others, such as created_at, do in a join of tables.
var uniqueFields = []string{fieldURL, fieldKey, fieldAlias, fieldCode, fieldCustom, fieldShort, fieldTitle, fieldTags,
	fieldRedirect, fieldExpires, fieldStarts, fieldLimit, fieldVisits, fieldForward, fieldDisabled, fieldLocked, fieldPassword}

// duplicate returns the name of a column that occurs twice, or "".
func (t *layout) duplicate() string {
	for i, name := range t.names {
		isUsed := t.fields[i] != "" && !t.about[i].remapped && (t.export || slices.Contains(uniqueFields, t.fields[i]))
		if isUsed && slices.ContainsFunc(t.names[i+1:], func(other string) bool {
			return normal(other) == normal(name)
		}) {
			return name
		}
	}
	return ""
}

// findDialect determines how the program that wrote the table quotes and escapes cells.
func (t *layout) findDialect(lines [][]byte) {
	if t.Comma != '\t' {
		t.Escaped = slices.ContainsFunc(lines, escapedQuote().Match)
		return
	}
	if t.headerRow == nil && t.product != generic { // a YOURLS keyword never begins with a quote
		t.Plain = !slices.ContainsFunc(lines, func(line []byte) bool { return line[0] == '"' })
		return
	}
	if t.product == generic || bytes.IndexByte(t.headerRow, '"') >= 0 || !databaseHeader().Match(t.headerRow) {
		return
	}

	matches := func(cell *regexp.Regexp) bool {
		return slices.ContainsFunc(lines, func(line []byte) bool { return cell.Match(t.withoutReason(line)) })
	}
	t.Plain = !matches(spreadsheetCell()) || matches(batchCell())
}

var (
	escapedQuote   = lazy.Regexp(`"[^"]*[^",;|\\]\\"[^",;|]`)
	databaseHeader = lazy.Regexp(`^[a-z_\t]+$`)
	// A spreadsheet puts a cell into quotes only if it has to.
	spreadsheetCell = lazy.Regexp(`(^|\t)"[^\t]*(,|"")[^\t]*"(\t|$)`)
	batchCell       = lazy.Regexp(`(^|\t)"[^\t",]*"(\t|$)|\\\\`)
)
