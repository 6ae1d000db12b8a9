package linkfile

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/jsonscan"
	"github.com/kgs-cluster/kgs/internal/rowfile"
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
	names  []string            // of that object
}

// object is the named cells of a row.
type object struct {
	*columns
	cells    []string
	rejected bool // it is a JSON object with a reason
}

// read splits an object, which must be valid JSON.
func (s *objects) read(text []byte) (object, error) {
	var o object
	o.cells = make([]string, 0, len(s.names))
	names := s.names[:0]
	flagAlias := false
	var fractions []int
	s.shape = s.shape[:0]
	var add func(prefix string, text []byte)
	add = func(prefix string, text []byte) {
		for name, value := range jsonscan.Parts(text) {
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
				if '0' <= value[0] && value[0] <= '9' && bytes.ContainsAny(value, ".eE") {
					fractions = append(fractions, len(names))
					s.shape = append(s.shape, 0xfd)
				}
				names, o.cells = append(names, name), append(o.cells, jsonscan.Text(value))
				s.shape = append(append(s.shape, name...), 0xff) // no name has that byte
			}
		}
	}

	add("", text)
	s.names = names
	if len(names) > maxMembers {
		return o, errMembers
	}
	if flagAlias {
		s.shape = append(s.shape, 0xfe)
	}

	o.columns = s.shapes[string(s.shape)]
	if o.columns == nil {
		o.columns = s.columnsOf(slices.Clone(names), flagAlias)
		for _, at := range fractions {
			o.about[at].isFraction = true
		}
	}

	return o, nil
}

// isSplit reports whether the members of a nested object become columns.
func (s *objects) isSplit(name string, value []byte) bool {
	isEmpty := bytes.TrimLeft(value[1:], blanks)[0] == '}'
	return !isEmpty && len(name) < maxPath && strings.Count(name, ".") < rowfile.MaxDepth &&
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

func (s *objects) convert(r record, row *Row) {
	if r.rejected {
		s.m.excuseNames()
	}

	switch {
	case r.columns == nil: // a string in a list
		row.Link.URL, row.Fault = r.cells[0], checkTarget(r.cells[0])
	case r.hasURL():
		s.m.convert(r.columns, r.cells, row)
	default:
		s.m.bind(r.columns)
		row.Fault = s.noURLError(r.object)
	}

	if row.Fault == nil && r.columns != nil {
		r.around.check(s.m, row)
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
			startsURL().MatchString(cell) &&
			!asides().MatchString(wordsOf(o.names[i])) {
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
