package linkfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// commas are the characters that can separate cells.
const commas = ",;\t|"

// titleLines is the maximum number of lines above the header row.
const titleLines = 10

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
func openText(l *lineReader, start []byte, o Options) (*File, error) {
	p, try := newPreview(start), commas
	if o.Format == "urls" && !bytes.Equal(p.lines[0], bytes.TrimSpace(urlList{}.Header())) {
		return &File{source: urlList{lines: l, exact: true}}, nil
	}
	if sep, found := bytes.CutPrefix(p.lines[0], []byte("sep=")); found && len(sep) == 1 && len(p.lines) > 1 { // written by Excel
		p, try = p.from(1), string(sep)
	}
	t, skip, err := findTable(p, try, o)
	if err != nil {
		return nil, fmt.Errorf("line %d: %w", l.line+p.at[0]+1, err)
	}
	if t == nil {
		return openList(l, p)
	}
	for range skip {
		l.nextLine()
	}
	t.findDialect(p)
	t.r = nil // it reads from t, not from the copy below
	t.pasted = t.product == nil && !t.exact && !t.has(fieldShort) && o.Format != "urls"
	f := &File{source: &tableRows{layout: *t, keep: o.keeping(), lines: l}, notes: t.notes(o.keeping())}
	if t.guessed != "" {
		f.notes = append(f.notes, fmt.Sprintf("the URLs are those of the column %q", t.guessed))
	}
	return f, nil
}

// findTable returns the layout of a table and the number of lines before its first row. It returns a nil
// layout for a list of URLs, and an error if the text is a table that cannot be read.
func findTable(p preview, try string, o Options) (t *layout, skip int, err error) {
	t, at := findHeader(p, try, o.Format)
	isNarrow := t != nil && t.isNarrow(p.records(at+1, t.comma))
	if t != nil && !isNarrow {
		if name := t.duplicate(); name != "" {
			return nil, 0, fmt.Errorf("duplicate column %q", name)
		}
		rows := p.records(at+1, t.comma)
		isOther := func(row []byte) bool { return bytes.IndexByte(row, t.comma) < 0 && t.hasOtherComma(row) }
		if len(rows) > 0 && !slices.ContainsFunc(rows, func(row []byte) bool { return !isOther(row) }) {
			return nil, 0, t.otherComma()
		}
		if o.Format == "" {
			err = t.checkURLs(rows)
		}
		return t, p.at[at] + 1, err
	}
	if first := slices.IndexFunc(p.lines, hasURL); first == 0 || first > 0 && bytes.Count(p.lines[first-1], []byte(`"`))%2 == 0 {
		if t := headless(p.lines[first], try, o.Format); t != nil {
			return t, p.at[first], nil
		}
	}
	switch o.Format {
	case "":
		t, skip, err = guessTable(p, try)
	case "jsonl":
		err = errors.New("this is not JSON: leave out --from jsonl")
	default:
		err = fmt.Errorf("the header row is missing: want %s; or is the file not in the format --from %s?", wanted(o.Format), o.Format)
	}
	if isNarrow && err != nil {
		err = errNarrowHeader
	}
	return t, skip, err
}

// findHeader returns the line above the first URL that has the most known columns, or nil if none has any. A
// line with fewer known columns can be a title, such as Links.
func findHeader(p preview, try, format string) (best *layout, at int) {
	known := 0
	for i, line := range p.lines[:min(len(p.lines), titleLines)] {
		if hasURL(line) {
			break
		}
		row := unquoted(line)
		if t := headerOf(row, try, format); t != nil && t.known() > known {
			best, at, known = t, i, t.known()
			t.wrapped = len(row) < len(line) && len(t.names) > 1
		}
	}
	return best, at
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

// wanted returns the columns that a header row needs, for an error message.
func wanted(format string) string {
	return map[string]string{
		"csv": "url", "shlink": "longUrl and shortCode", "yourls": "keyword and url", "bitly": "Link and Destination URL",
	}[format]
}

// headerOf reads a line as a header row, with the separator that gives the most known columns. It returns nil
// if no column is known.
func headerOf(line []byte, try, format string) (best *layout) {
	known := 0
	for _, comma := range []byte(try) {
		t := layout{dialect: dialect{comma: comma}, headerRow: bytes.Clone(line)}
		names, err := t.split(line)
		if err != nil {
			continue
		}
		names = slices.Clone(names)
		if len(names) > 1 && normal(names[0]) == ReasonColumn {
			names, t.reasons = names[1:], true
			t.headerRow = t.headerRow[fieldEnd(line, comma):]
		}
		var ok bool
		if t.columns, ok = columnsOf(names, format); ok && t.known() > known {
			best, known = &t, t.known()
		}
	}
	return best
}

// known returns the number of columns that are used.
func (c *columns) known() (n int) {
	for _, field := range c.fields {
		if field != "" {
			n++
		}
	}
	return n
}

// duplicate returns the name of a column that occurs twice, or "".
func (t *layout) duplicate() string {
	for i, name := range t.names {
		isUsed := t.fields[i] != "" && (t.export || !slices.Contains(commonFields, t.fields[i]))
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
// nil if the line cannot be one.
func headless(line []byte, try, format string) *layout {
	for _, p := range products {
		if p.headless == nil || format != "" && format != p.name {
			continue
		}
		for _, comma := range []byte(try) {
			t := layout{dialect: dialect{comma: comma}}
			cells, err := t.split(line)
			if err != nil || len(cells) != len(p.headless) || !hasURL([]byte(cells[1])) {
				continue
			}
			if format != "" || timestamp.MatchString(cells[3]) && digits.MatchString(cells[5]) {
				t.columns, _ = columnsOf(p.headless, p.name)
				return &t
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
	if t.headerRow == nil && t.product != nil { // a YOURLS keyword never begins with a quote
		t.plain = !slices.ContainsFunc(p.lines, func(line []byte) bool { return line[0] == '"' })
		return
	}
	if t.product == nil || bytes.IndexByte(t.headerRow, '"') >= 0 || !databaseHeader.Match(t.headerRow) {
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
func guessTable(p preview, try string) (*layout, int, error) {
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
		return namedByContent(p, first, comma)
	}
	if t := withTitles(p.lines, comma); t != nil {
		return t, p.at[0], nil
	}
	return nil, 0, errNoHeader
}

// withTitles returns the layout of a table that contains only URLs and titles. It returns nil if the titles
// could be short codes.
func withTitles(lines [][]byte, comma byte) *layout {
	t := layout{dialect: dialect{comma: comma}}
	t.columns, _ = columnsOf([]string{"url", "title"}, "csv")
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

var errNoColumn = errors.New("no known column contains the URLs: rename that column to url")

// noTargets matches the names of columns whose URLs are not targets, but referrers or pictures.
var noTargets = regexp.MustCompile(`referr?er|visited|image|picture|photo|logo|icon|qrcode`)

// namedByContent reads a table whose header has no known name for the URLs. They must all be in one column.
func namedByContent(p preview, first int, comma byte) (*layout, int, error) {
	t := layout{dialect: dialect{comma: comma}, headerRow: bytes.Clone(p.lines[first-1])}
	names, err := t.split(p.lines[first-1])
	if err != nil || len(names) < 2 {
		return nil, 0, errNoHeader
	}
	names = slices.Clone(names)
	t.columns, _ = columnsOf(names, "")
	at, short := -1, ""
	for _, row := range p.records(first, comma) {
		cells, err := t.split(row)
		if err != nil {
			continue
		}
		for i, cell := range cells {
			isURL := hasURL([]byte(cell))
			switch {
			case i < len(names) && names[i] == "" && strings.Trim(cell, spaces) != "" && (i > 0 || isURL):
				return nil, 0, errNoHeader // the line above is a title, not a header row
			case !isURL || i == at:
			case i < len(names) && (t.fields[i] == fieldShort || t.fields[i] == fieldCustom):
				short = cmp.Or(short, names[i])
			case at >= 0 || i >= len(names):
				return nil, 0, errNoColumn
			default:
				at = i
			}
		}
	}
	switch {
	case at < 0 && short != "":
		return nil, 0, fmt.Errorf("the file has short URLs (%s), but not their targets", short)
	case at >= 0 && noTargets.MatchString(normal(names[at])):
		return nil, 0, errNoColumn
	case at < 0: // no row with a URL can be parsed
		return nil, 0, errNoHeader
	}
	t.use(at, "url")
	t.guessed = names[at]
	names[at] = "url" // a file of rejected rows may not contain URLs that identify the column
	t.headerRow = bytes.TrimSuffix(csvLine(comma, names...), []byte("\n"))
	return &t, p.at[first-1] + 1, nil
}
