package linkfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// document reads rows from JSON documents, one after the other: every object with a URL, at any depth, and
// the URLs of a plain list. It streams lists of rows, except for a member called rules.
type document struct {
	format  string
	keep    keeping
	lines   *lineCounter
	d       *json.Decoder
	open    []level // the lists and objects around the current token
	columns         // those of the last row
	file    *File
	nested  *document // see enterRules

	outer int // levels around a nested document
	held  int // bytes that the members of open objects take, also of those around a nested document
}

// The bounds of a document. Exports have a few levels, and rows of a few kilobytes.
const (
	maxDepth       = 32
	maxHeld        = 16 << 20 // bytes
	memberOverhead = 128      // bytes that a member takes besides its text
)

var (
	errDeep  = fmt.Errorf("the JSON is nested more than %d levels deep: want a list of objects, one for each link", maxDepth)
	errLarge = fmt.Errorf("a JSON object or string has more than %d MiB: want a list of objects, one for each link", maxHeld>>20)
)

// level is a list, or an object with the members read so far.
type level struct {
	members map[string]json.RawMessage // nil for a list
	size    int                        // the share of members in document.held
	line    int
	listed  bool // an object in a list, so most likely a row
	part    bool // not a row, whatever members it has
	rules   int  // the line of the member rules, if that may contain rows
}

// inside are members that contain rows, whatever other members their object has.
var inside = []string{"data", "links", "shorturls", "result", "results", "response", "items", "children", "edges", "node"}

var jsonStart = regexp.MustCompile(`^\s*(\{\s*["}]|\[\s*[\[{"\]])`)

func isJSON(start []byte) bool { return jsonStart.Match(start) }

// openJSON reads JSON lines in the format of kgs one by one, so that a malformed line does not affect the
// others. It reads everything else as documents.
func openJSON(l *lineReader, start []byte, o Options) (*File, error) {
	line, _, _ := bytes.Cut(bytes.TrimLeft(start, blanks), []byte("\n"))
	var members map[string]json.RawMessage
	if json.Unmarshal(line, &members) == nil {
		delete(members, ReasonColumn)
		c, _ := columnsOf(slices.Collect(maps.Keys(members)), "")
		if (o.Format == "" || o.Format == "jsonl") && (c.isOwn(members) || len(members) == 0) {
			return &File{source: jsonLines{l, o.keeping()}}, nil
		}
	}
	f := &File{}
	f.source = newDocument(&lineCounter{r: l.r, line: l.line + 1}, o.Format, o.keeping(), f)
	return f, nil
}

func newDocument(lines *lineCounter, format string, keep keeping, f *File) *document {
	d := &document{format: format, keep: keep, lines: lines, d: json.NewDecoder(lines), file: f}
	d.d.UseNumber()
	return d
}

// ownMembers are the members of importedLink, except for those that isOwnMember checks.
var ownMembers = []string{"url", "alias", "title", "tags", "redirect", "expires_at", "not_before", "max_visits", "forward_query",
	"key", "short_url", "created_at", "updated_at", "visits", "visits_left", "owner", ReasonColumn}

// isOwn reports whether the members are those of a kgs link. An object with ttl or keyspace counts as one, so
// that parseLink refuses these members; otherwise they would be ignored.
func (c *columns) isOwn(members map[string]json.RawMessage) bool {
	areKnown := !slices.ContainsFunc(c.names, func(name string) bool { return !isOwnMember(members, name) })
	return c.product == nil && members["url"] != nil && (areKnown || members["ttl"] != nil || members["keyspace"] != nil)
}

func (d *document) next() (Row, error) {
	for {
		if d.nested != nil {
			if row, err := d.nested.next(); err != io.EOF {
				return row, err
			}
			d.nested = nil
		}
		if err := d.checkBounds(); err != nil {
			return Row{}, d.fault(err)
		}
		token, err := d.d.Token()
		if err == io.EOF && len(d.open) == 0 {
			return Row{}, err
		}
		if err != nil {
			return Row{}, d.fault(err)
		}
		if token == json.Delim(']') || token == json.Delim('}') {
			ended := d.open[len(d.open)-1]
			d.open = d.open[:len(d.open)-1]
			d.held -= ended.size
			if row, ok := d.row(ended); ok {
				for i := range d.open {
					d.open[i].part = true // an object that contains rows is not a row
				}
				return row, nil
			}
			d.enterRules(ended)
			continue
		}
		part := false
		if text, ok := token.(string); ok && len(d.open) > 0 {
			if d.top().members != nil {
				if token, part, err = d.member(text); err != nil {
					return Row{}, d.fault(err)
				}
			} else if len(d.open) == 1 {
				return d.url(text), nil
			}
		}
		switch token {
		case json.Delim('['):
			d.open = append(d.open, level{})
		case json.Delim('{'):
			listed := len(d.open) > 0 && d.top().members == nil
			d.open = append(d.open, level{members: map[string]json.RawMessage{}, line: d.lines.at(d.d.InputOffset()), listed: listed, part: part})
		}
	}
}

// checkBounds refuses a document that is too deep or holds too much, and limits how far the decoder may read ahead.
func (d *document) checkBounds() error {
	offset := d.d.InputOffset()
	d.lines.at(offset) // forgets the lines before
	d.lines.limit = offset + int64(maxHeld-d.held)
	switch {
	case d.outer+len(d.open) > maxDepth:
		return errDeep
	case d.held > maxHeld:
		return errLarge
	}
	return nil
}

// enterRules makes next look for rows in the member rules of an object that is not a row. That member may be a list
// of redirects or the rules of one link, and which one is known only at the end of the object.
func (d *document) enterRules(l level) {
	if l.rules > 0 {
		text := slices.Concat([]byte(`{"":`), l.members["rules"], []byte("}"))
		d.nested = newDocument(&lineCounter{r: bytes.NewReader(text), line: l.rules}, d.format, d.keep, d.file)
		d.nested.outer, d.nested.held = d.outer+len(d.open)+1, d.held+len(text)
	}
}

// fault returns err with the current line.
func (d *document) fault(err error) error {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if err != errDeep && err != errLarge {
		err = fmt.Errorf("invalid JSON: %w", err)
	}
	return fmt.Errorf("line %d: %w", d.lines.at(d.d.InputOffset()), err)
}

func (d *document) top() *level { return &d.open[len(d.open)-1] }

func (d *document) url(text string) Row {
	row := Row{Line: d.lines.at(d.d.InputOffset()), Source: bytes.TrimSpace(jsonLine(map[string]string{"url": text}))}
	row.Link.URL, row.Fault = text, checkScheme(text)
	return row
}

// member reads the value of a member. If the value may contain rows, member reads and returns only its first
// token. part reports that the value is an object that is not a row itself.
func (d *document) member(name string) (first json.Token, part bool, err error) {
	in := d.top()
	isRow := in.members["url"] != nil || in.members["long_url"] != nil || in.members["longUrl"] != nil
	if !(isRow && in.listed) && (slices.Contains(inside, normal(name)) || strings.HasPrefix(name, "link_")) { // YOURLS' API returns link_1, link_2 and so on
		first, err = d.d.Token()
		return first, isRow && first == json.Delim('{'), err
	}
	if name == "rules" && !in.listed && !isRow {
		in.rules = d.lines.at(d.d.InputOffset())
	}
	if in.listed || isRow || name == "rules" || slices.Contains(values, normal(name)) {
		var value json.RawMessage
		err = d.d.Decode(&value)
		d.hold(name, value)
		return nil, false, err
	}
	if first, err = d.d.Token(); err != nil {
		return nil, false, err
	}
	if _, isDelim := first.(json.Delim); !isDelim {
		d.hold(name, bytes.TrimSpace(jsonLine(first)))
		return nil, false, nil
	}
	return first, first == json.Delim('{'), nil
}

// hold keeps a member until its object ends.
func (d *document) hold(name string, value json.RawMessage) {
	in, size := d.top(), len(name)+len(value)+memberOverhead
	in.members[name] = value
	in.size += size
	d.held += size
}

// values are members of a row whose values can be lists or objects.
var values = []string{"tags", "meta", "domain", "custombitlinks", "visitssummary"}

// row converts an object to a row. It returns false if the object is not a row.
func (d *document) row(l level) (Row, bool) {
	if l.members == nil || l.part {
		return Row{}, false
	}
	meta := map[string]json.RawMessage{}
	if json.Unmarshal(l.members["meta"], &meta) == nil { // Shlink puts the limits of a link there
		maps.Copy(l.members, meta)
	}
	delete(l.members, ReasonColumn)
	names := slices.Sorted(maps.Keys(l.members))
	if rest, isPage := strings.CutPrefix(strings.Join(names, " "), "active label "); isPage && (rest == "url" || rest == "page url") {
		return Row{}, false // a link to another page of the results, as Laravel writes it
	}
	if !slices.Equal(names, d.names) {
		var hasURL bool
		if d.columns, hasURL = columnsOf(names, d.format); !hasURL {
			d.columns = columns{}
		}
	}
	if len(d.fields) == 0 {
		return Row{}, false
	}
	d.note()
	row := Row{Line: l.line, Source: bytes.TrimSpace(jsonLine(l.members))}
	if d.isOwn(l.members) {
		row.Link, row.Fault = parseLink(row.Source, d.keep)
		return row, true
	}
	d.typed = true
	cells := make([]string, len(names))
	for i, name := range names {
		if cells[i] = cellOf(l.members[name]); !utf8.Valid(l.members[name]) {
			row.Fault = errNotUTF8
			return row, true
		}
	}
	row.ignored = d.dropForeign(cells)
	if row.Link, row.Fault = d.link(cells, d.keep); row.Fault == nil && d.format == "" {
		row.Fault = d.checkTargets([][]string{cells})
	}
	return row, true
}

// note adds the notes about ignored columns and short codes, once the first row is known.
func (d *document) note() {
	if d.file.rows > 0 {
		return
	}
	if d.product == nil {
		d.file.notes = append(d.file.notes, d.notes(d.keep)...)
	} else if !d.keep.codes {
		d.file.notes = append(d.file.notes, noteNewKeys)
	} else if d.has(fieldDomain) && !d.keep.domains {
		d.file.notes = append(d.file.notes, noteOneDomain)
	}
}

// cellOf returns a JSON value in the form of a table cell.
func cellOf(value json.RawMessage) string {
	var text string
	if json.Unmarshal(value, &text) == nil { // also for null
		return text
	}
	return string(value)
}

func (*document) Header() []byte { return nil }

func (*document) Reject(row Row, reason string) []byte { return jsonLines{}.Reject(row, reason) }

// lineCounter converts offsets to line numbers. Each offset must be at least as large as the one before.
type lineCounter struct {
	r      io.Reader
	line   int     // of the last offset passed to at
	offset int64   // number of bytes read
	limit  int64   // the offset at which Read fails with errLarge
	ends   []int64 // offsets of the newlines after that line
}

func (l *lineCounter) Read(p []byte) (int, error) {
	if l.offset >= l.limit {
		return 0, errLarge
	}
	n, err := l.r.Read(p[:min(int64(len(p)), l.limit-l.offset)])
	for i, b := range p[:n] {
		if b == '\n' {
			l.ends = append(l.ends, l.offset+int64(i))
		}
	}
	l.offset += int64(n)
	return n, err
}

func (l *lineCounter) at(offset int64) int {
	passed := 0
	for passed < len(l.ends) && l.ends[passed] < offset {
		passed++
	}
	l.ends = l.ends[passed:]
	l.line += passed
	return l.line
}
