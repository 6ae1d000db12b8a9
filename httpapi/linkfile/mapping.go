package linkfile

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// mapping turns the rows of one file into links, whatever their format, and reports what
// happens to each column.
type mapping struct {
	Options
	report
	mapped  map[string]string // Options.Map by normal name
	ignored map[string]bool   // Options.Ignore by normal name
	missing map[string]Advice // the names of both that the file has not shown yet, and how the user gave them

	last        *columns         // those of the last row
	risks       map[string]*risk // a cache of riskOf
	sawCodes    bool             // some row had a column with keys or short codes
	anyCode     bool             // the same, but a column that may have statuses counts only with a code
	guessed     bool             // see File.IsGuessed
	isRejects   bool             // the file has rejected rows
	sheet       *sheetText       // nil unless the file is a workbook
	lostCodes   bool             // see File.DropsCodes
	firstHost   string           // of the short URLs
	hosts       []string         // see dropHost
	defaultHost string           // of the first short URL that kgs has written for its default domain
	prefixes    prefixes         // of the short URLs
	queue       queue            // without a source if no row follows
}

func newMapping(o Options) (*mapping, error) {
	m := &mapping{
		Options: o,
		mapped:  map[string]string{},
		ignored: map[string]bool{},
		missing: map[string]Advice{},
		risks:   map[string]*risk{},
	}

	m.report = report{byName: map[string]*tally{}, noted: map[string]bool{}}
	if m.Now.IsZero() {
		m.Now = time.Now()
	}
	if o.Format != "" && !slices.Contains(Formats, o.Format) {
		return nil, fmt.Errorf("%s: want %s", o.Format, strings.Join(Formats, ", "))
	}

	takenBy := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(o.Map)) {
		field, option := fieldNamed(o.Map[name]), mapAdvice(name, o.Map[name])
		switch {
		case field == "":
			return nil, optionError(option, "after the =, want one of %s", strings.Join(FieldNames(), ", "))
		case m.mapped[normal(name)] != "":
			return nil, optionError(option, "that column is mapped twice")
		case takenBy[field] != "" && !slices.Contains(repeatable, field):
			return nil, optionError(option, "only one column can be %s, and %q is already", field, takenBy[field])
		}
		m.mapped[normal(name)] = field
		m.missing[normal(name)] = option
		takenBy[field] = name
	}

	for _, name := range o.Ignore {
		option := ignoreAdvice(name)
		if m.mapped[normal(name)] != "" {
			return nil, optionError(option, "that column is mapped too")
		}
		m.ignored[normal(name)], m.missing[normal(name)] = true, option
	}
	return m, nil
}

// fieldOf returns the field that Options.Map gives to a column, or "".
func (m *mapping) fieldOf(name string) string { return m.mapped[normal(name)] }

// isIgnored reports whether Options.Ignore names a column, or a member that contains it.
func (m *mapping) isIgnored(name string) bool {
	return len(m.ignored) > 0 && isWithin(name, func(name string) bool { return m.ignored[name] })
}

// isWithin reports whether the predicate holds for the normal form of a name, or for that of one of its parents.
func isWithin(name string, is func(string) bool) bool {
	for name = normal(name); !is(name); {
		dot := strings.LastIndexByte(name, '.')
		if dot < 0 {
			return false
		}
		name = name[:dot]
	}
	return true
}

// isAmong reports whether a list of normal names has a column, or a member that contains it.
func isAmong(name string, list []string) bool {
	return list != nil && isWithin(name, func(name string) bool { return slices.Contains(list, name) })
}

// markFound records that the file has a column, and so its parents.
func (m *mapping) markFound(name string) {
	if len(m.missing) > 0 {
		isWithin(name, func(name string) bool {
			if m.ignored[name] {
				delete(m.missing, name)
			}
			return false
		})
		delete(m.missing, normal(name))
	}
}

// checkNames refuses names in the options that the file lacks.
func (m *mapping) checkNames() error {
	if len(m.missing) == 0 {
		return nil
	}

	missing := slices.Sorted(maps.Keys(m.missing))
	option := m.missing[missing[0]]
	if len(m.tallies) == 0 {
		return optionError(option, "the file has no named columns")
	}

	var names []string
	for _, t := range m.tallies {
		names = append(names, t.Name)
	}
	if len(missing) == 1 {
		return optionError(option, "the file has no such column, only %s", joinNames(names))
	}

	var others []string
	for _, name := range missing[1:] {
		others = append(others, m.missing[name].Column)
	}
	return optionError(option, "the file has no such column, only %s; it also lacks %s", joinNames(names), joinNames(others))
}

// garbledKey matches the first column of an export for spreadsheets, if a program has read its byte
// order mark in a code page. It has then garbled all other text that is not ASCII, too.
var garbledKey = lazy.Regexp(`^(.».|Ôªø)key$`)

// checkColumns is checkNames for the header of a table. It does not know yet which members the
// cells have. It also refuses a garbled export.
func (m *mapping) checkColumns() error {
	if len(m.tallies) > 0 && garbledKey().MatchString(m.tallies[0].Name) {
		return fmt.Errorf("a spreadsheet has garbled the text, as in %q: open the export again, with the character set UTF-8", m.tallies[0].Name)
	}

	for name := range m.missing {
		parent, _, isNested := strings.Cut(name, ".")
		if !isNested || !m.ignored[name] || !slices.ContainsFunc(m.tallies, func(t *tally) bool {
			return normal(t.Name) == parent
		}) {
			return m.checkNames()
		}
	}
	return nil
}

// excuseNames is for a file of rejected rows, which is imported with the options of the
// original file, but may have fewer members.
func (m *mapping) excuseNames() {
	clear(m.missing)
	m.isRejects = true
}

var (
	noteNewKeys   = Message{"the links get new keys", []Advice{{When: "to keep their short codes", Option: "keep_codes"}}}
	noteNoCodes   = Message{"the links get new keys: no column is known to have short codes", []Advice{codesAdvice}}
	noteOneDomain = Message{"all links go to one domain", []Advice{{When: "to keep theirs", Option: "keep_domains"}}}

	codesAdvice = mapAdvice("", fieldCode).when("if one has them")
)

// bind adds columns to the report, with the notes that follow from their names.
func (m *mapping) bind(c *columns) {
	m.last = c
	if c.bound {
		return
	}

	c.bound = true
	for i, name := range c.names {
		m.markFound(c.label(i))
		if strings.Trim(name, spaces) != "" || c.about[i].chosen {
			m.tallyOf(c, i)
		}
	}

	m.guessed = m.guessed || c.product == generic && !c.export && !c.verbatim
	m.sawCodes = m.sawCodes || c.namesCodes()
	if !m.KeepCodes && !c.exact && c.hasCodes() {
		m.noteMessage(noteNewKeys)
	}
	if c.has(fieldDomain) && !m.keepsDomains(c) {
		m.noteMessage(noteOneDomain)
	}
}

func (m *mapping) keepsDomains(c *columns) bool { return c.export || m.KeepDomains || m.Restore }
