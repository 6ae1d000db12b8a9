package linkfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/jsonscan"
	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// document reads rows from JSON documents, one after the other: the objects with a URL, at any
// depth, and the URLs of a plain list. It looks at each object as a whole. A row is converted
// with all that it contains; any other object is entered, and its lists are streamed.
type document struct {
	objects *objects
	in      *jsonscan.Window
	d       *json.Decoder
	open    []level // the file, and the lists and objects around the current token
	ready   []Row   // to return first
	begun   bool
	members []member // those left of a codeMap

	rows       int
	advice     error // for a file without rows
	hasRecords bool  // it has an object that could have been a row, but has no URL
	pages      pages
}

// The bounds of a document. Exports have a few levels, and rows of a few kilobytes.
const (
	maxDepth   = 32
	maxHeld    = jsonscan.MaxHeld
	maxWaiting = 100 // objects without a URL before the first row of a list
)

var (
	errDeep     = fmt.Errorf("the JSON is nested more than %d levels deep: want a list of objects, one for each link", maxDepth)
	errLarge    = jsonscan.ErrLarge
	errNoMember = errors.New("no object has a target URL: add a member url, which starts with http:// or https://")
	errWaiting  = advise(fmt.Errorf("more than %d objects before this one have no URL: remove them", maxWaiting), mapAdvice("", fieldURL))
)

// level is a list or an object that is not a row, or the file.
type level struct {
	isObject     bool
	path         string // of member names
	member       string // the name whose value follows, or ""
	listed       bool   // an object in a list
	paging       bool   // its members may describe a page of results
	surroundings surroundings

	// An object that could have been a row turns out to be one without a URL, unless it
	// contains rows.
	unread     *Row
	rowsBefore int
	outside    []string // its members that belong to no row, also nested ones

	// Such an object is refused if its list has rows. Otherwise the list is about something else.
	hasRows bool
	waiting []Row
}

// inside are members that contain rows, whatever other members their object has.
var inside = []string{"data", "links", "shorturls", "result", "results", "response", "items", "children", "edges", "node"}

var numberedLink = lazy.Regexp(`^link_\d+$`) // as in the API of YOURLS

func isInside(name string) bool {
	return slices.Contains(inside, normal(name)) || numberedLink().MatchString(name)
}

// openJSON reads JSON lines in the format of kgs one by one, so that a malformed line does not
// affect the others. It reads everything else as documents.
func (m *mapping) openJSON(l *rowfile.Lines, start []byte) source {
	s := &objects{m: m}
	line, _, _ := bytes.Cut(bytes.TrimLeft(start, blanks), []byte("\n"))
	if isRejects(line) {
		m.excuseNames()
	}

	if line[0] == '{' && json.Valid(line) && (m.Format == "" || m.Format == "jsonl") {
		if o, err := s.read(line); err == nil && (o.verbatim && o.hasURL() || len(o.names) == 0) {
			return jsonLines{l, s}
		}
	}

	d := &document{objects: s, in: jsonscan.NewWindow(l.Text, l.Number+1), open: []level{{paging: true}}}
	d.d = json.NewDecoder(d.in)
	d.d.UseNumber()
	return d
}

func (d *document) next() (row Row, err error) {
	if !d.begun {
		d.begun = true
		if err := d.readCodeMap(); err != nil {
			return row, err
		}
	}
	if len(d.members) > 0 {
		return d.nextMember(), nil
	}

	for len(d.ready) == 0 {
		if err := d.step(); err == io.EOF && len(d.open) == 1 {
			return row, d.end()
		} else if err != nil {
			return row, d.fault(err)
		}
	}
	row, d.ready = d.ready[0], d.ready[1:]
	return row, nil
}

func (d *document) top() *level { return &d.open[len(d.open)-1] }

// step reads a row or a token.
func (d *document) step() error {
	d.in.Advance(d.d.InputOffset())
	top := d.top()
	if top.isObject && top.member == "" {
		return d.token(nil)
	}

	if top.isObject && !isInside(top.member) {
		if !top.listed {
			return d.token(nil)
		}
		d.addOutside(join(top.path, top.member))
		return d.skip()
	}

	text, line, depth := d.in.NextObject()
	if len(d.open)-1+depth > maxDepth {
		return errDeep
	}
	if line == 0 {
		return d.token(nil)
	}

	row := Row{Line: line, Fault: errLarge}
	unread, said := &row, surroundings{}
	var source bytes.Buffer
	if text != nil && json.Compact(&source, text) == nil {
		o, err := d.objects.read(source.Bytes())
		row.Source, row.Fault = source.Bytes(), err
		switch {
		case err != nil:
		case isPager(o), o.rejected && len(o.names) == 0: // or the reason for the next line
			return d.skip()
		case d.isRow(o, row.Source):
			return d.add(o, row)
		case hasList(o):
			unread = nil
		default:
			row.Fault = d.objects.noURLError(o)
		}

		if err == nil {
			said = d.objects.m.surroundingsOf(o)
		}
	}

	if err := d.token(unread); err != nil {
		return err
	}

	d.top().surroundings.add(said)
	return nil
}

// skip consumes a whole value.
func (d *document) skip() error {
	d.top().member = ""
	return d.d.Decode(new(json.RawMessage))
}

// hasList reports whether an object has a list for rows, which may be empty.
func hasList(o object) bool {
	for i, name := range o.names {
		if strings.HasPrefix(o.cells[i], "[") && isInside(name[strings.LastIndexByte(name, '.')+1:]) {
			return true
		}
	}
	return false
}

// isPager reports whether an object is a link to another page of the results, as Laravel writes it.
func isPager(o object) bool {
	return len(o.names) <= 4 &&
		slices.Contains([]string{"active label url", "active label page url"}, strings.Join(slices.Sorted(slices.Values(o.names)), " "))
}

// isRow reports whether an object is a row. Unless it is in a list, it may be a page that has a
// URL of its own.
func (d *document) isRow(o object, text []byte) bool {
	if !o.hasURL() {
		return false
	}
	at := o.column(fieldURL)
	if len(d.open) > 1 && !d.top().isObject || o.rejected {
		return true
	}
	return (o.about[at].chosen || !strings.Contains(o.names[at], ".")) && !d.holdsRows(text)
}

// holdsRows reports whether an object has a list with a row in one of the members inside.
func (d *document) holdsRows(text []byte) bool {
	for name, value := range jsonscan.Parts(text) {
		switch {
		case value[0] != '{' && value[0] != '[':
		case text[0] == '{':
			if isInside(name) && d.holdsRows(value) {
				return true
			}
		case value[0] == '{':
			if o, err := d.objects.read(value); err == nil && o.hasURL() || d.holdsRows(value) {
				return true
			}
		}
	}
	return false
}

// add consumes an object that is a row.
func (d *document) add(o object, row Row) error {
	if err := d.skip(); err != nil {
		return err
	}

	top := d.top()
	if len(top.waiting) > maxWaiting {
		return errWaiting
	}

	d.rows += len(top.waiting) + 1
	d.objects.convert(o, &row)
	if row.Fault == nil {
		top.surroundings.check(d.objects.m, &row)
	}

	d.ready = append(append(d.ready, top.waiting...), row)
	top.hasRows, top.waiting = true, nil
	return nil
}

// token reads the next token. unread is for the start of an object that could have been a row.
func (d *document) token(unread *Row) error {
	top := d.top()
	isName := top.isObject && top.member == ""
	token, err := d.d.Token()
	if err != nil {
		return err
	}

	switch text, isText := token.(string); {
	case token == json.Delim(']') || token == json.Delim('}'):
		return d.leave()
	case isName:
		top.member = cmp.Or(clip(text), `""`)
		return nil
	case token == json.Delim('[') || token == json.Delim('{'):
		return d.enter(token == json.Delim('{'), unread)
	case isText && len(d.open) == 2 && !top.isObject:
		row := Row{Line: d.in.Advance(d.d.InputOffset()), Source: bytes.TrimSpace(jsonLine(map[string]string{fieldURL: text}))}
		row.Link.URL, row.Fault = text, checkTarget(text)
		d.ready, d.rows = append(d.ready, row), d.rows+1
	case token != nil:
		path := join(top.path, top.member)
		d.addOutside(path)
		if top.paging {
			d.pages.add(path, fmt.Sprint(token))
		}
	}

	top.member = ""
	return nil
}

func join(path, name string) string {
	if path == "" || name == "" {
		return path + name
	}
	return path + "." + name
}

func (d *document) enter(isObject bool, unread *Row) error {
	if len(d.open) > maxDepth {
		return errDeep
	}

	top := d.top()
	l := level{isObject: isObject, path: join(top.path, top.member), unread: unread, rowsBefore: d.rows}
	l.surroundings = top.surroundings
	l.surroundings.add(surroundingsOfName(top.member))
	l.listed = isObject && !top.isObject && len(d.open) > 1
	isPage := isObject && l.path == "" // the file may have several, also in a list
	l.paging = isPage || top.paging && !l.listed
	if isPage {
		d.pages.begin()
	}

	top.member = ""
	d.open = append(d.open, l)
	return nil
}

// leave ends the current list or object.
func (d *document) leave() error {
	l := *d.top()
	d.open = d.open[:len(d.open)-1]
	top := d.top()
	if l.unread == nil || d.rows > l.rowsBefore || top.isObject {
		d.addOutside(l.outsideNames()...)
		return nil
	}

	switch fault := l.unread.Fault; {
	case fault == errLarge || fault == errMembers:
		return fault
	case d.advice == nil && errors.Is(fault, errNoColumn):
		d.advice = fmt.Errorf("line %d: %w", l.unread.Line, fault)
	case fault == errNoURL:
		d.hasRecords = true
	}

	switch {
	case top.hasRows:
		d.ready, d.rows = append(d.ready, *l.unread), d.rows+1
	case len(top.waiting) <= maxWaiting:
		if len(l.unread.Source) > MaxLine {
			l.unread.Source = []byte("{}")
		}
		top.waiting = append(top.waiting, *l.unread)
	}

	return nil
}

// outsideNames returns what a level has had besides rows.
func (l *level) outsideNames() []string {
	if len(l.waiting) > 0 {
		return append(l.outside, cmp.Or(l.path, "objects without a URL"))
	}
	return l.outside
}

func (d *document) addOutside(names ...string) {
	top := d.top()
	for _, name := range names {
		name = cmp.Or(name, "values that are no objects")
		if len(top.outside) <= maxListed && !slices.Contains(top.outside, name) {
			top.outside = append(top.outside, name)
		}
	}
}

// end adds the notes about the whole file, and returns io.EOF, or advice if the file has no rows.
func (d *document) end() error {
	m := d.objects.m
	if d.rows == 0 && d.hasRecords {
		return cmp.Or(d.advice, errNoMember)
	}
	if d.rows == 0 {
		return cmp.Or(d.advice, io.EOF)
	}

	if names := d.top().outsideNames(); len(names) > 0 {
		for _, name := range names {
			if m.isIgnored(name) {
				m.markFound(name)
			}
		}
		m.note("ignored outside the links: " + joinNames(names))
	}

	if m.last != nil {
		if text := d.pages.note(d.rows, m.last.product); text != "" {
			m.note(text)
		}
	}
	return io.EOF
}

// fault returns err with the current line.
func (d *document) fault(err error) error {
	if errors.Is(err, textfile.ErrEncoding) { // it names its own line
		return err
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	if !slices.Contains([]error{errDeep, errLarge, errMembers, errWaiting}, err) {
		err = fmt.Errorf("invalid JSON: %w", err)
	}
	return fmt.Errorf("line %d: %w", d.in.Advance(d.d.InputOffset()), err)
}

func (*document) Header() []byte { return nil }

func (*document) Reject(row Row, reason string) []byte { return jsonLines{}.Reject(row, reason) }
