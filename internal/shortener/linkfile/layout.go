package linkfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// commas are the characters that can separate cells.
const commas = ",;\t|"

// titleLines is the number of lines in which to look for the header row. Only titleURLs of those above it may have URLs.
const titleLines, titleURLs = 30, 5

// preview contains the lines at the start of a text, without blank ones.
type preview struct {
	lines [][]byte
	at    []int // number of lines before each, including blank ones
}

func newPreview(start []byte) (p preview) {
	at := 0
	for line := range bytes.Lines(start) {
		if line = bytes.TrimRight(line, blanks); len(line) > 0 {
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
		quotes, last := quoting{comma: comma}, i
		isOpen := quotes.feed(p.lines[i])
		for isOpen && last+1 < len(p.lines) {
			last++
			isOpen = quotes.feed(p.lines[last])
		}
		if isOpen { // a stray quote: the line is a row of its own
			last = i
		}
		records = append(records, bytes.Join(p.lines[i:last+1], []byte("\n")))
		i = last
	}
	return records
}

// openText reads a text as a table if it is one, and otherwise as a list of URLs.
func (m *mapping) openText(l *lineReader, start []byte) (source, error) {
	p, try := newPreview(start), commas
	if m.Format == "urls" && !bytes.Equal(p.lines[0], bytes.TrimSpace(urlList{}.Header())) {
		return urlList{lines: l, exact: true}, m.checkNames()
	}
	if sep, found := bytes.CutPrefix(p.lines[0], []byte("sep=")); found && len(sep) == 1 && len(p.lines) > 1 { // written by Excel
		p, try = p.from(1), string(sep)
	}
	title := m.titleWithURL(p, try)
	t, skip, err := m.findTable(p.from(title), try)
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", l.line+p.at[title]+1, err)
	}
	if t == nil {
		return m.openList(l, p)
	}
	if title > 0 {
		m.note(fmt.Sprintf("line %d is the header row; the URLs above it are not imported", l.line+skip))
	}
	for range skip {
		l.nextLine()
	}
	t.findDialect(p)
	t.rejected = t.reasons
	t.r = nil // it reads from t, not from the copy below
	t.pasted = t.product == generic && !t.exact && !t.has(fieldShort) && m.Format != "urls"
	if m.bind(t.columns); t.reasons {
		m.excuseNames()
	}
	return &tableRows{layout: *t, m: m, lines: l}, m.checkColumns()
}

// titleWithURL returns the number of lines above the header row if they contain a URL, and otherwise 0. Once lines look like
// a table, unknown names need an empty line above them, because they may be a row that lacks its URL.
func (m *mapping) titleWithURL(p preview, try string) (lines int) {
	widest, widestText, quotes := 0, 0, 0 // of the lines so far, and of those without a URL
	urls, inTable := 0, false
	for i, own := range p.lines[:min(len(p.lines), titleLines)] {
		inCell := quotes%2 == 1
		if quotes += bytes.Count(own, []byte(`"`)); inCell {
			continue
		}
		line, last := p.joined(i)
		width, comma := widthOf(unquoted(line), try)
		inTable = inTable && width > 0 && p.at[i] == p.at[i-1]+1
		if hasURL(line) {
			urls, inTable = urls+1, width > 1 && widestText > 1
		} else if urls <= titleURLs {
			above, below := p.lines[:i], p.lines[last+1:]
			t := m.headerOf(unquoted(line), try)
			isKnown := t != nil && (len(t.used) > 1 || width > widestText && (width > 1 || !slices.ContainsFunc(above, startsURL.Match)))
			isHeader := isKnown || !inTable && width > max(widest, 1) && isTable(below, comma)
			if isHeader && urls > 0 && slices.ContainsFunc(below, hasURL) {
				lines = i
			}
			if widestText = max(widestText, width); t != nil && width > 1 {
				break
			}
		}
		widest = max(widest, width)
	}
	return lines
}

// widthOf returns the most cells that a separator gives a line, without empty ones and labels such as "Website:".
func widthOf(line []byte, try string) (width int, comma byte) {
	for _, c := range []byte(try) {
		cells, _ := (&dialect{comma: c}).split(line)
		cells = slices.DeleteFunc(cells, func(cell string) bool { return cell == "" || strings.HasSuffix(cell, ":") })
		if len(cells) > width {
			width, comma = len(cells), c
		}
	}
	return width, comma
}

// findTable returns the layout of a table and the number of lines before its first row. It returns a nil
// layout for a list of URLs, and an error if the text is a table that cannot be read.
func (m *mapping) findTable(p preview, try string) (t *layout, skip int, err error) {
	t, at := m.findHeader(p, try)
	isNarrow := t != nil && t.isNarrow(p.records(at+1, t.comma))
	if t != nil && !isNarrow {
		if name := t.duplicate(); name != "" {
			return nil, 0, fmt.Errorf("duplicate column %q", name)
		}
		rows := p.records(at+1, t.comma)
		isOther := func(row []byte) bool { return bytes.IndexByte(row, t.comma) < 0 && t.hasOtherComma(row) }
		if len(rows) > 0 && !slices.ContainsFunc(rows, func(row []byte) bool { return !isOther(row) }) {
			return nil, 0, t.otherCommaError()
		}
		return t, p.at[at] + 1, t.columnError(t.checkURLs(rows))
	}
	if first := slices.IndexFunc(p.lines, hasURL); first == 0 || first > 0 && bytes.Count(p.lines[first-1], []byte(`"`))%2 == 0 {
		if t := m.headless(p.lines[first], try, first > 0); t != nil {
			return t, p.at[first], nil
		}
	}
	switch m.Format {
	case "":
		t, skip, err = m.guessTable(p, try)
	case "jsonl":
		err = errors.New("this is not JSON: leave out --from jsonl")
	default:
		err = fmt.Errorf("the header row is missing: want %s; or is the file not in the format --from %s?", wanted[m.Format], m.Format)
	}
	if isNarrow && err != nil {
		err = errNarrowHeader
	}
	return t, skip, err
}

// findHeader returns the line above the first URL that has the most known columns, or nil if none has any. A
// line with fewer known columns can be a title, such as Links.
func (m *mapping) findHeader(p preview, try string) (best *layout, at int) {
	known := 0
	for i, line := range p.lines[:min(len(p.lines), titleLines)] {
		if hasURL(line) {
			break
		}
		line, last := p.joined(i)
		row := unquoted(line)
		if t := m.headerOf(row, try); t != nil && len(t.used) > known {
			best, at, known = t, last, len(t.used)
			t.wrapped = len(row) < len(line) && len(t.names) > 1
		}
	}
	return best, at
}

// joined returns a possible header row as one line, and the number of its last line. Spreadsheets keep the line breaks
// in names, within quotes.
func (p preview) joined(first int) (line []byte, last int) {
	quotes := 0
	for last = first; last < min(len(p.lines), first+titleLines) && !hasURL(p.lines[last]); last++ {
		if quotes += bytes.Count(p.lines[last], []byte(`"`)); quotes%2 == 0 {
			return bytes.Join(p.lines[first:last+1], []byte(" ")), last
		}
	}
	return p.lines[first], first
}

// isNarrow reports whether only one column has a name although the rows have more cells after it. Then the
// line may be the title of a table. Columns before the named one do not count: they may number the rows.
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
		cells, _ := t.split(row)
		return len(cells) > named && slices.ContainsFunc(cells[named+1:], isNamed)
	})
}

// wanted has the columns that the header row of a format needs, for an error message.
var wanted = map[string]string{"csv": "url", "shlink": "longUrl and shortCode", "yourls": "keyword and url", "bitly": "Link and Destination URL"}

// headerOf reads a line as a header row, with the separator that gives the most known columns. It returns nil
// if no column is known.
func (m *mapping) headerOf(line []byte, try string) (best *layout) {
	known := 0
	for _, comma := range []byte(try) {
		t := layout{dialect: dialect{comma: comma}, headerRow: bytes.Clone(line)}
		names, err := t.split(line)
		if err != nil {
			continue
		}
		names = slices.Clone(names)
		if len(names) > 1 && normal(names[0]) == reasonColumn {
			names, t.reasons = names[1:], true
			t.headerRow = t.headerRow[fieldEnd(line, comma):]
		}
		var ok bool
		if t.columns, ok = m.columnsOf(names, m.Format, false); ok && len(t.used) > known {
			best, known = &t, len(t.used)
		}
	}
	return best
}

// commonFields may occur twice in a table that is not an export of kgs.
var commonFields = []string{fieldRules, fieldDomain, fieldHash}

// duplicate returns the name of a column that occurs twice, or "".
func (t *layout) duplicate() string {
	for i, name := range t.names {
		isUsed := t.fields[i] != "" && !t.about[i].added && (t.export || !slices.Contains(commonFields, t.fields[i]))
		if isUsed && slices.ContainsFunc(t.names[i+1:], func(other string) bool { return normal(other) == normal(name) }) {
			return name
		}
	}
	return ""
}

var (
	timestamp = regexp.MustCompile(`^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d)?$`)
	digits    = regexp.MustCompile(`^\d*$`)
)

// headless reads a line as the first row of a table that a database wrote without a header row. It returns
// nil if the line cannot be one. Below a text, which may be a header with unknown names, it needs a timestamp.
func (m *mapping) headless(line []byte, try string, belowText bool) *layout {
	for _, p := range products {
		if p.headless == nil || m.Format != "" && m.Format != p.name {
			continue
		}
		for _, comma := range []byte(try) {
			t := layout{dialect: dialect{comma: comma}}
			cells, err := t.split(line)
			if err != nil || len(cells) != len(p.headless) || !hasURL([]byte(cells[1])) {
				continue
			}
			if m.Format != "" || timestamp.MatchString(cells[3]) && (cells[3] != "" || !belowText) && digits.MatchString(cells[5]) {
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
	if t.comma != '\t' {
		t.escaped = slices.ContainsFunc(p.lines, escapedQuote.Match)
		return
	}
	if t.headerRow == nil && t.product != generic { // a YOURLS keyword never begins with a quote
		t.plain = !slices.ContainsFunc(p.lines, func(line []byte) bool { return line[0] == '"' })
		return
	}
	if t.product == generic || bytes.IndexByte(t.headerRow, '"') >= 0 || !databaseHeader.Match(t.headerRow) {
		return
	}
	matches := func(cell *regexp.Regexp) bool {
		return slices.ContainsFunc(p.lines, func(line []byte) bool {
			if t.reasons {
				line = line[fieldEnd(line, t.comma):]
			}
			return cell.Match(line)
		})
	}
	t.plain = !matches(spreadsheetCell) || matches(batchCell)
}

var (
	escapedQuote   = regexp.MustCompile(`"[^"]*[^",;|\\]\\"[^",;|]`)
	databaseHeader = regexp.MustCompile(`^[a-z_\t]+$`)
	// A spreadsheet puts a cell into quotes only if it has to.
	spreadsheetCell = regexp.MustCompile(`(^|\t)"[^\t]*(,|"")[^\t]*"(\t|$)`)
	batchCell       = regexp.MustCompile(`(^|\t)"[^\t",]*"(\t|$)|\\\\`)
)

// Only the user can say what the columns are.
var (
	errNoHeader     = errors.New("this looks like a table without a header row: add one, such as url,title or url,alias; or, if each line is one URL, use --from urls")
	errNarrowHeader = errors.New("the rows have more columns than the header: name them, as in url,title; or, if each line is one URL, remove the header and use --from urls")
)

// guessTable distinguishes a table without known columns from a list of URLs, for which it returns nil.
func (m *mapping) guessTable(p preview, try string) (*layout, int, error) {
	first := slices.IndexFunc(p.lines, hasURL)
	if first < 0 {
		if slices.ContainsFunc(p.lines, hostName.Match) {
			return nil, 0, nil
		}
		return nil, 0, errors.New("the file has no links: want a list of URLs, CSV with a header row, or JSON")
	}
	rows := make([][]byte, 0, len(p.lines))
	for _, line := range p.lines[first:] {
		if row := unquoted(line); len(row) < len(line) {
			rows = append(rows, row)
		}
	}
	if len(rows) == len(p.lines)-first && hasCells(rows) {
		return nil, 0, errNoHeader
	}
	var comma byte
	cells := 0
	for _, c := range []byte(try) {
		d := dialect{comma: c}
		if names, err := d.split(p.lines[max(first-1, 0)]); err == nil && len(names) > cells && isTable(p.lines[first:], c) {
			comma, cells = c, len(names)
		}
	}
	switch {
	case comma == 0:
		return nil, 0, nil
	case first > 0:
		return m.namedByContent(p, first, comma)
	}
	if t := m.withTitles(p.lines, comma); t != nil {
		return t, p.at[0], nil
	}
	return nil, 0, errNoHeader
}

// withTitles returns the layout of a table that contains only URLs and titles. It returns nil if the titles
// could be short codes.
func (m *mapping) withTitles(lines [][]byte, comma byte) *layout {
	t := layout{dialect: dialect{comma: comma}}
	var ok bool
	if t.columns, ok = m.columnsOf([]string{fieldURL, fieldTitle}, "csv", false); !ok {
		return nil
	}
	areTitles := false
	for _, line := range lines {
		cells, err := t.split(line)
		if err != nil || len(cells) > 2 || !startsURL.MatchString(cells[0]) {
			return nil
		}
		areTitles = areTitles || len(cells) == 2 && strings.ContainsAny(strings.Trim(cells[1], spaces), " ")
	}
	if !areTitles {
		return nil
	}
	return &t
}
