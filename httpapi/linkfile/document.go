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
)

// document finds the rows to import in a file of one or more JSON documents. A row is either an object with a URL, at
// any depth, or a URL in a top-level array of strings.
//
// If an object is a row, everything nested in the object belongs to that row. If it is not, the reader looks for rows
// inside the object, and reads the object's arrays one element at a time.
type document struct {
	*objects
	in      *rowfile.JSON
	open    []level  // the file, and the lists and objects around the next value
	ready   []record // to return first
	members []member // those left of a codeMap
	begun   bool

	rows       int
	advice     error // for a file without rows
	unread     error // see outsideOf
	hasRecords bool  // it has an object that could have been a row, but has no URL
	pages      pages
}

// The bounds of a document. Exports have rows of a few kilobytes.
const (
	maxHeld    = jsonscan.MaxHeld
	maxWaiting = 100 // objects without a URL before the first row of a list
)

var (
	errLarge    = jsonscan.ErrLarge
	errNoMember = errors.New("no object has a target URL: add a member url, which starts with http:// or https://")
	errWaiting  = advise(fmt.Errorf("more than %d objects before this one have no URL: remove them", maxWaiting), mapAdvice("", fieldURL))
)

// level is a list or an object that is not a row, or the file.
type level struct {
	isObject     bool
	path         string // of member names
	listed       bool   // an object in a list
	paging       bool   // its members may describe a page of results
	surroundings surroundings

	// An object that could have been a row turns out to be one without a URL, unless it
	// contains rows.
	unread     *record
	rowsBefore int
	outside    []string // its members that belong to no row, also nested ones

	// Such an object is refused if its list has rows. Otherwise the list is about something else.
	hasRows bool
	waiting []record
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
	if bytes.HasPrefix(line, []byte(`{"`+reasonColumn)) { // the file has rejected rows
		m.excuseNames()
	}

	if line[0] == '{' && json.Valid(line) && (m.Format == "" || m.Format == "jsonl") {
		if o, err := s.read(line); err == nil && (o.verbatim && o.hasURL() || len(o.names) == 0) {
			return jsonLines{l, s}
		}
	}

	return &document{objects: s, in: rowfile.NewJSON(l), open: []level{{paging: true}}}
}

func (d *document) next() record {
	for len(d.ready) == 0 {
		if len(d.members) > 0 {
			return d.nextMember()
		}

		if err := d.step(); err == io.EOF {
			return record{err: d.end()}
		} else if err != nil {
			return record{err: err}
		}
	}

	r := d.ready[0]
	d.ready = d.ready[1:]
	return r
}

func (d *document) top() *level { return &d.open[len(d.open)-1] }

// step reads the next value.
func (d *document) step() error {
	v, err := d.in.Next()
	if err != nil {
		return err
	}

	if !d.begun {
		d.begun = true
		if err := d.readCodeMap(v); err != nil || d.members != nil {
			return err
		}
	}

	top := d.top()
	if top.isObject {
		v.Name = cmp.Or(clip(v.Name), `""`)
	}
	path := join(top.path, v.Name)
	mayBeRow := !top.isObject || isInside(v.Name)

	switch {
	case v.Kind == rowfile.End:
		return d.leave()
	case top.listed && !mayBeRow:
		d.addOutside(path)
		return d.in.Skip()
	case v.Kind == rowfile.Object && mayBeRow:
		return d.readObject(v)
	case v.Kind == rowfile.Object, v.Kind == rowfile.List:
		d.enter(v, nil)
	case v.Kind == rowfile.String && len(d.open) == 2 && !top.isObject:
		source := slices.Concat([]byte(`{"url":`), bytes.TrimSpace(jsonLine(v.Cell)), []byte("}"))
		d.emit(record{line: v.Line, source: source, object: object{cells: []string{v.Cell}}})
	case v.Kind != rowfile.Null:
		d.addOutside(path)
		if top.paging {
			d.pages.add(path, v.Cell)
		}
	}
	return nil
}

func (d *document) emit(rows ...record) {
	d.ready = append(d.ready, rows...)
	d.rows += len(rows)
}

// readObject takes an object as a row, or enters it.
func (d *document) readObject(v rowfile.Value) error {
	var source bytes.Buffer
	if v.Text == nil || json.Compact(&source, v.Text) != nil { // the walk through it finds what is invalid
		d.enter(v, &record{line: v.Line, fault: errLarge})
		return nil
	}

	o, err := d.read(source.Bytes())
	r := record{line: v.Line, source: source.Bytes(), fault: err}
	switch {
	case err != nil:
		d.enter(v, new(r))
		return nil
	case isPager(o), o.rejected && len(o.names) == 0: // or the reason for the next line
		return d.in.Skip()
	case d.isRow(o, r.source):
		r.object = o
		return d.add(r)
	case hasList(o):
		d.enter(v, nil)
	default:
		r.fault = d.noURLError(o)
		d.enter(v, new(r))
	}

	d.top().surroundings.add(d.m.surroundingsOf(o))
	return nil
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
			if o, err := d.read(value); err == nil && o.hasURL() || d.holdsRows(value) {
				return true
			}
		}
	}
	return false
}

// add consumes an object that is a row.
func (d *document) add(r record) error {
	if err := d.in.Skip(); err != nil {
		return err
	}

	top := d.top()
	if len(top.waiting) > maxWaiting {
		return atLine(d.in.Line(), errWaiting)
	}

	r.around = top.surroundings
	d.emit(top.waiting...)
	d.emit(r)
	top.hasRows, top.waiting = true, nil
	return nil
}

func join(path, name string) string {
	if path == "" || name == "" {
		return path + name
	}
	return path + "." + name
}

// enter begins a list or an object. unread is for an object that could have been a row.
func (d *document) enter(v rowfile.Value, unread *record) {
	top, isObject := d.top(), v.Kind == rowfile.Object
	l := level{isObject: isObject, path: join(top.path, v.Name), unread: unread, rowsBefore: d.rows}
	l.surroundings = top.surroundings
	l.surroundings.add(surroundingsOfName(v.Name))
	l.listed = isObject && !top.isObject && len(d.open) > 1
	isPage := isObject && l.path == "" // the file may have several, also in a list
	l.paging = isPage || top.paging && !l.listed
	if isPage {
		d.pages.begin()
	}
	d.open = append(d.open, l)
}

// leave ends the current list or object.
func (d *document) leave() error {
	l := *d.top()
	d.open = d.open[:len(d.open)-1]
	top := d.top()
	if l.unread == nil || d.rows > l.rowsBefore || top.isObject {
		d.addOutside(d.outsideOf(&l)...)
		return nil
	}

	switch fault := l.unread.fault; {
	case fault == errLarge || fault == errMembers:
		return atLine(d.in.Line(), fault)
	case d.advice == nil && errors.Is(fault, errNoColumn):
		d.advice = atLine(l.unread.line, fault)
	case fault == errNoURL:
		d.hasRecords = true
	}

	switch {
	case top.hasRows:
		d.emit(*l.unread)
	case len(top.waiting) <= maxWaiting:
		if len(l.unread.source) > MaxLine {
			l.unread.source = []byte("{}")
		}
		top.waiting = append(top.waiting, *l.unread)
	}

	return nil
}

// outsideOf returns what a level has had besides rows. An object with a URL in a list at the top is a row, even if no
// object there has a known name for the URL, as after two files were joined.
func (d *document) outsideOf(l *level) []string {
	for _, r := range l.waiting {
		if l.path == "" && errors.Is(r.fault, errNoColumn) {
			d.unread = cmp.Or(d.unread, atLine(r.line, r.fault))
		}
	}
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
	m := d.m
	if d.rows == 0 && d.hasRecords {
		return cmp.Or(d.advice, errNoMember)
	}
	if d.rows == 0 {
		return cmp.Or(d.advice, io.EOF)
	}

	if names := d.outsideOf(d.top()); len(names) > 0 {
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
	return cmp.Or(d.unread, io.EOF)
}
