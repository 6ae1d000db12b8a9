package linkfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

const commas = rowfile.Separators

// preview contains the lines at the start of a text, without blank ones.
type preview struct {
	lines [][]byte
	at    []int // number of lines before each, including blank ones
}

func newPreview(start []byte) (p preview) {
	at := 0
	for line := range bytes.Lines(start) {
		line = bytes.TrimRight(line, blanks)
		if len(line) > 0 {
			p.lines, p.at = append(p.lines, line), append(p.at, at)
		}
		at++
	}
	return p
}

// from returns the preview without its first n lines.
func (p preview) from(n int) preview { return preview{p.lines[n:], p.at[n:]} }

// records returns the table rows from a line on. A quoted cell can span several lines.
func (p preview) records(from int, comma byte) (records [][]byte) {
	for i := from; i < len(p.lines); i++ {
		last := p.recordEnd(i, comma)
		records = append(records, bytes.Join(p.lines[i:last+1], []byte("\n")))
		i = last
	}
	return records
}

// recordEnd returns the last line of the row that starts in a line.
func (p preview) recordEnd(first int, comma byte) int {
	quotes := rowfile.Quoting{Comma: comma}
	for last := first; last < len(p.lines); last++ {
		if !quotes.Feed(p.lines[last]) {
			return last
		}
	}
	return first // a stray quote: the line is a row of its own
}

// openText reads a text as a table if it is one, and otherwise as a list of URLs.
func (m *mapping) openText(l *rowfile.Lines, start []byte) (source, error) {
	p, try := newPreview(start), commas
	if m.Format == "urls" && !bytes.Equal(p.lines[0], bytes.TrimSpace(urlList{}.Header())) {
		return urlList{m: m, lines: l, exact: true}, m.checkNames()
	}
	if sep, found := bytes.CutPrefix(p.lines[0], []byte("sep=")); found && len(sep) == 1 && len(p.lines) > 1 { // written by Excel
		p, try = p.from(1), string(sep)
	}

	header, above := m.findHeader(p, try)
	paddedHeader := header
	padding := header.padding(p)
	if padding == "" && (header == nil || !header.isSure()) {
		padding = m.quotedPadding(p, try)
	}
	if padding != "" {
		p = p.withoutPadding(padding)
		header, above = m.findHeader(p, try)
	}

	first := 0
	if header != nil {
		first = header.first
	}
	t, skip, err := m.findTable(p, try, header)
	if header != nil && header.layout == t {
		if err := m.checkSkipped(p, l.Number, header, above); err != nil {
			return nil, err
		}
	}
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", l.Number+p.at[first]+1, err)
	}
	if t == nil {
		return m.openList(l, p)
	}

	for range skip {
		l.Next()
	}
	if padding != "" {
		t.padding = padding
		m.note(fmt.Sprintf(notePadding, padding))
	}

	t.findDialect(p)
	t.rejected = t.reasons
	t.Dialect = t.Dialect.Fresh()
	t.pasted = m.mayBePasted(t.columns)
	m.bind(t.columns)
	if t.reasons {
		m.excuseNames()
	}

	rows := &tableRows{layout: *t, m: m}
	rows.records = rowfile.Records{Lines: l, Clean: rows.clean}
	m.cellsAhead = rows.cellsAhead
	if padding != "" && paddedHeader != nil {
		rows.padded = m.paddedRows(paddedHeader.layout, t)
	}
	return rows, m.checkColumns()
}

// mayBePasted reports whether a person may have filled in the URLs of a table, rather than a program.
func (m *mapping) mayBePasted(c *columns) bool {
	return c.product == generic && !c.exact && !c.has(fieldShort) && m.Format != "urls"
}

// findTable returns the layout of a table and the number of lines before its first row. It
// returns a nil layout for a list of URLs, and an error if the text is a table that cannot be
// read. header may be nil.
func (m *mapping) findTable(p preview, try string, header *candidate) (t *layout, skip int, err error) {
	var rows [][]byte
	if header != nil {
		rows = p.records(header.last+1, header.Comma)
		if header.wrapped {
			for i, row := range rows {
				rows[i] = rowfile.Unquoted(row)
			}
		}
	}

	namesURL := header != nil && header.has(fieldURL)
	isNarrow := namesURL && header.isNarrow(rows)
	if namesURL && !isNarrow {
		return header.layout, p.at[header.last] + 1, m.checkTable(header.layout, rows)
	}

	if first := slices.IndexFunc(p.lines, hasURL); first == 0 ||
		first > 0 && bytes.Count(p.lines[first-1], []byte(`"`))%2 == 0 {
		if t := m.headless(p.lines[first], try, first > 0); t != nil {
			return t, p.at[first], nil
		}
	}

	switch {
	case m.Format == "jsonl":
		err = advise(errors.New("this is not JSON"), Advice{Option: "format", Value: m.Format, IsOff: true})
	case m.Format != "":
		err = advise(fmt.Errorf("the header row is missing: want %s", wanted[m.Format]),
			Advice{When: "if the file has another format", Option: "format", Value: m.Format, IsOff: true})
	case header != nil && !namesURL && header.heads(rows):
		return header.layout, p.at[header.last] + 1, m.findURLs(header.layout, rows)
	default:
		t, err = m.guessTable(p, try)
		skip = p.at[0]
	}
	if isNarrow && err != nil {
		err = errNarrowHeader
	}

	if err == errPlainText && header != nil && header.width > 1 {
		cells := header.splitAll(rows)
		if slices.ContainsFunc(cells, func(row []string) bool { return len(row) > 1 }) {
			err = m.columnError(header.columns, cells, errNoTargets)
		}
	}
	return t, skip, err
}

// heads reports whether a row without a name for the URLs is the header of a table, and not a
// sentence above a list.
func (c *candidate) heads(rows [][]byte) bool {
	links := slices.DeleteFunc(slices.Clone(rows), func(row []byte) bool { return !hasURL(row) })
	if len(links) == 0 || c.width < 2 {
		return false
	}

	if c.known > 1 || c.Comma == '\t' || isTable(links, c.Comma) { // no sentence has tabs
		return true
	}

	// Each row has the separator, and something suggests that it is no part of the URL.
	isSingle := func(row []byte) bool { return bytes.IndexByte(row, c.Comma) < 0 }
	mayHaveCells := func(row []byte) bool {
		hasScheme := bytes.Contains(row, []byte(":/")) // a bare https:// in a row of hints counts too
		return hasScheme && cellsIn(string(row), c.Comma) > 0
	}
	return !slices.ContainsFunc(links, isSingle) &&
		(slices.Contains(c.means, true) || slices.ContainsFunc(rows, mayHaveCells))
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
		if t.reasons {
			row = row[rowfile.FieldEnd(row, t.Comma):]
		}
		cells, _ := t.Split(row)
		all = append(all, slices.Clone(cells))
	}
	return all
}

// isNarrow reports whether only one column has a name although the rows have more cells after
// it. Then the line may be the title of a table. Columns before the named one do not count:
// they may number the rows.
func (t *layout) isNarrow(rows [][]byte) bool {
	isNamed := func(name string) bool { return strings.Trim(name, spaces) != "" }
	named := slices.IndexFunc(t.names, isNamed)
	if t.reasons || slices.ContainsFunc(t.names[named+1:], isNamed) {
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

// wanted has the columns that the header row of a format needs, for an error message.
var wanted = map[string]string{"csv": "url", "shlink": "longUrl and shortCode", "yourls": "keyword and url", "bitly": "Link and Destination URL"}

// commonFields may occur twice in a table that is not an export of kgs.
var commonFields = []string{fieldRules, fieldDomain, fieldHash}

// duplicate returns the name of a column that occurs twice, or "".
func (t *layout) duplicate() string {
	for i, name := range t.names {
		isUsed := t.fields[i] != "" && !t.about[i].added && (t.export || !slices.Contains(commonFields, t.fields[i]))
		if isUsed && slices.ContainsFunc(t.names[i+1:], func(other string) bool {
			return normal(other) == normal(name)
		}) {
			return name
		}
	}
	return ""
}

var (
	timestamp = lazy.Regexp(`^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d)?$`)
	digits    = lazy.Regexp(`^\d*$`)
)

// headless reads a line as the first row of a table that a database wrote without a header row.
// It returns nil if the line cannot be one. Below a text, which may be a header with unknown
// names, it needs a timestamp.
func (m *mapping) headless(line []byte, try string, belowText bool) *layout {
	for _, p := range products {
		if p.headless == nil || m.Format != "" && m.Format != p.name {
			continue
		}
		for _, comma := range []byte(try) {
			t := layout{Dialect: rowfile.Dialect{Comma: comma}}
			cells, err := t.Split(line)
			if err != nil || len(cells) != len(p.headless) || !hasURL([]byte(cells[1])) {
				continue
			}
			if m.Format != "" ||
				timestamp().MatchString(cells[3]) && (cells[3] != "" || !belowText) && digits().MatchString(cells[5]) {
				var ok bool
				if t.columns, ok = m.columnsOf(p.headless, p.name, false); ok {
					return &t
				}
			}
		}
	}
	return nil
}

// findDialect determines how the program that wrote the table quotes and escapes cells.
func (t *layout) findDialect(p preview) {
	if t.Comma != '\t' {
		t.Escaped = slices.ContainsFunc(p.lines, escapedQuote().Match)
		return
	}
	if t.headerRow == nil && t.product != generic { // a YOURLS keyword never begins with a quote
		t.Plain = !slices.ContainsFunc(p.lines, func(line []byte) bool { return line[0] == '"' })
		return
	}
	if t.product == generic || bytes.IndexByte(t.headerRow, '"') >= 0 || !databaseHeader().Match(t.headerRow) {
		return
	}

	matches := func(cell *regexp.Regexp) bool {
		return slices.ContainsFunc(p.lines, func(line []byte) bool {
			if t.reasons {
				line = line[rowfile.FieldEnd(line, t.Comma):]
			}
			return cell.Match(line)
		})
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

// Only the user can say what the columns are.
var (
	errNoHeader = advise(errors.New("this looks like a table without a header row: add one, such as url,title or url,alias"),
		Advice{When: "if each line is one URL", Option: "format", Value: "urls"})
	errNarrowHeader = advise(errors.New("the rows have more columns than the header: name them, as in url,title"),
		Advice{When: "if each line is one URL, remove the header; then", Option: "format", Value: "urls"})
)

var errPlainText = errors.New("the file has no links: want a list of URLs, CSV with a header row, or JSON")

// guessTable distinguishes a table without a header row from a list of URLs, for which it
// returns nil.
func (m *mapping) guessTable(p preview, try string) (*layout, error) {
	first := slices.IndexFunc(p.lines, hasURL)
	if first < 0 {
		if slices.ContainsFunc(p.lines, hostName().Match) {
			return nil, nil
		}
		return nil, errPlainText
	}

	rows := make([][]byte, 0, len(p.lines))
	for _, line := range p.lines[first:] {
		if row := rowfile.Unquoted(line); len(row) < len(line) {
			rows = append(rows, row)
		}
	}
	if len(rows) == len(p.lines)-first && hasCells(rows) {
		return nil, errNoHeader
	}

	var comma byte
	most := 0
	for _, c := range []byte(try) {
		d := rowfile.Dialect{Comma: c}
		if cells, err := d.Split(p.lines[max(first-1, 0)]); err == nil &&
			len(cells) > most &&
			isTable(p.lines[first:], c) {
			comma, most = c, len(cells)
		}
	}
	if comma == 0 {
		return nil, nil
	}
	if t := m.withTitles(p.lines, comma); t != nil {
		return t, nil
	}
	return nil, errNoHeader
}

// withTitles returns the layout of a table that contains only URLs and titles. It returns nil
// if the titles could be short codes.
func (m *mapping) withTitles(lines [][]byte, comma byte) *layout {
	t := layout{Dialect: rowfile.Dialect{Comma: comma}}
	var ok bool
	if t.columns, ok = m.columnsOf([]string{fieldURL, fieldTitle}, "csv", false); !ok {
		return nil
	}

	areTitles := false
	for _, line := range lines {
		cells, err := t.Split(line)
		if err != nil || len(cells) > 2 || !startsURL().MatchString(cells[0]) {
			return nil
		}
		areTitles = areTitles || len(cells) == 2 && strings.ContainsAny(strings.Trim(cells[1], spaces), " ")
	}

	if !areTitles {
		return nil
	}
	return &t
}
