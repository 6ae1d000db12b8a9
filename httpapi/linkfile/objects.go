package linkfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// The bounds of an object that is a row. Exports have a few dozen members.
const (
	maxMembers = 1 << 14 // as many as a spreadsheet has columns
	maxPath    = 256     // bytes of the name of a nested member
	maxShapes  = 256     // sets of members whose columns are cached
)

var errMembers = fmt.Errorf("a JSON object has more than %d members: want a list of objects, one for each link", maxMembers)

// objects reads JSON objects like the rows of a table. A nested member is a column called
// parent.member. A list stays one cell.
type objects struct {
	m      *mapping
	shapes map[string]*columns // by the names of the members
	shape  []byte              // the key of the object that is being read
}

// object is a JSON object as a row.
type object struct {
	*columns
	cells    []string
	valid    bool // its text is UTF-8
	rejected bool // it has a reason
}

// read splits an object, which must be valid JSON.
func (s *objects) read(text []byte) (object, error) {
	o := object{valid: utf8.Valid(text)}
	var names []string
	flagAlias := false
	s.shape = s.shape[:0]
	var add func(prefix string, text []byte)
	add = func(prefix string, text []byte) {
		for name, value := range parts(text) {
			name = prefix + name
			switch {
			case len(names) > maxMembers:
				return
			case name == reasonColumn && len(names) == 0: // where Reject puts it
				o.rejected = true
			case value[0] == '{' && s.isSplit(name, value):
				add(name+".", value)
			default:
				flagAlias = flagAlias || name == fieldAlias && (value[0] == 't' || value[0] == 'f')
				names, o.cells = append(names, name), append(o.cells, cellOf(value))
				s.shape = append(append(s.shape, name...), 0xff) // no name has that byte
			}
		}
	}

	add("", text)
	if len(names) > maxMembers {
		return o, errMembers
	}
	if flagAlias {
		s.shape = append(s.shape, 0xfe)
	}

	o.columns = s.shapes[string(s.shape)]
	if o.columns == nil {
		o.columns = s.columnsOf(names, flagAlias)
	}

	return o, nil
}

// isSplit reports whether the members of a nested object become columns.
func (s *objects) isSplit(name string, value []byte) bool {
	isEmpty := bytes.TrimLeft(value[1:], blanks)[0] == '}'
	return !isEmpty && len(name) < maxPath && strings.Count(name, ".") < maxDepth &&
		s.m.fieldOf(name) == "" && !slices.Contains([]string{"geo", fieldRules}, normal(name))
}

func (s *objects) columnsOf(names []string, flagAlias bool) *columns {
	c, _ := s.m.columnsOf(names, s.m.Format, flagAlias)
	c.typed = true
	c.verbatim = c.product == generic && !slices.ContainsFunc(names, func(name string) bool {
		return !slices.Contains(ownMembers, name)
	})
	if len(s.shapes) == maxShapes || s.shapes == nil {
		s.shapes = map[string]*columns{}
	}
	if len(s.shape) < MaxLine/16 {
		s.shapes[string(s.shape)] = c
	}
	return c
}

// hasURL reports whether an object has a member for the URL, which may be empty.
func (o object) hasURL() bool {
	at := o.column(fieldURL)
	return at >= 0 && !strings.HasPrefix(o.cells[at], "[") && !strings.HasPrefix(o.cells[at], "{")
}

func (s *objects) convert(o object, row *Row) {
	if o.rejected {
		s.m.excuseNames()
	}
	switch {
	case !o.valid:
		row.Fault = errNotUTF8
	case !o.hasURL():
		s.m.bind(o.columns)
		row.Fault = s.noURLError(o)
	default:
		s.m.convert(o.columns, o.cells, row)
	}
}

// maxChoices is the most members with URLs that the object of one link plausibly has.
const maxChoices = 5

var errCodeMap = fmt.Errorf("%w: if the names in this object are short codes, remove all that is around it", errNoColumn)

// noURLError returns the fault of an object without a member for the URL.
func (s *objects) noURLError(o object) error {
	var names []string
	for i, cell := range o.cells {
		if o.fields[i] == "" &&
			!o.about[i].ignored &&
			startsURL.MatchString(cell) &&
			!asides.MatchString(wordsOf(o.names[i])) {
			names = append(names, o.label(i))
		}
		if len(names) > maxChoices { // to map one of them would drop the others
			return errCodeMap
		}
	}

	if len(names) == 0 {
		return errNoURL
	}
	return s.m.columnError(o.columns, [][]string{o.cells}, noColumnError(names...))
}

// parts returns the names and values of the members of an object, or the elements of a list.
// text must be valid JSON.
func parts(text []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		rest := text[1:]
		next := func() []byte {
			rest = bytes.TrimLeft(rest, ",:"+blanks)
			value := rest[:valueEnd(rest)]
			rest = rest[len(value):]
			return value
		}

		for value := next(); len(value) > 0; value = next() {
			name := ""
			if text[0] == '{' {
				name, value = cellOf(value), next()
			}
			if !yield(name, value) {
				return
			}
		}
	}
}

// valueEnd returns the length of the value at the start of valid JSON, or 0 at the end of a
// list or an object.
func valueEnd(text []byte) int {
	if !strings.ContainsRune(`"[{`, rune(text[0])) {
		return bytes.IndexAny(text, ",]}"+blanks)
	}
	end, _ := new(nesting).scan(text)
	return end
}

// nesting finds the end of a string, a list or an object.
type nesting struct {
	depth, deepest    int
	inString, escaped bool
}

// scan continues with more text. It returns the length of the part that belongs to the value,
// and whether that ends it.
func (n *nesting) scan(text []byte) (length int, ended bool) {
	for i, b := range text {
		switch {
		case n.escaped:
			n.escaped = false
		case n.inString && b == '\\':
			n.escaped = true
		case b == '"':
			n.inString = !n.inString
		case n.inString:
		case b == '{' || b == '[':
			n.depth++
			n.deepest = max(n.deepest, n.depth)
		case b == '}' || b == ']':
			n.depth--
		}
		if n.depth == 0 && !n.inString {
			return i + 1, true
		}
	}
	return len(text), false
}

// cellOf returns a valid JSON value in the form of a table cell.
func cellOf(value []byte) string {
	switch {
	case string(value) == "null":
		return ""
	case value[0] != '"':
		return string(value)
	case bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value):
		return string(value[1 : len(value)-1])
	}
	var text string
	json.Unmarshal(value, &text) // it is a valid string
	return text
}
