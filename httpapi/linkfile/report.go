package linkfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Use is what an import does with the values of a column.
type Use string

const (
	Imported Use = "imported"
	Ignored  Use = "ignored" // they are harmless, or Options.Ignore names the column
	Stops    Use = "stops"   // a value could change where its link leads or who may follow it, so its row is refused
)

// Column is a column of a table, or a member of JSON objects.
type Column struct {
	Name    string // as Options.Map and Options.Ignore take it; a nested member is parent.member
	Field   string // the name of one of Fields, if the column has one
	Use     Use
	Example string // the start of its first value; none for passwords
}

// tally is a Column, and what has happened to it.
type tally struct {
	Column
	listed bool // a note has named it as ignored, or none should
	secret bool

	dates          dateOrder
	hasLookedAhead bool // dates includes the rows that follow
}

// offerExample makes a value the example, unless the column has one or is secret.
func (t *tally) offerExample(cell string) {
	if t.Example == "" && !t.secret {
		t.Example = clip(cell)
	}
}

const (
	maxTallies = 1000 // JSON can have new members in every row
	maxCounts  = 100
	maxListed  = 60  // names in a message
	maxClip    = 100 // bytes of a name or a value in a message
)

// report collects what the user should know about a file.
type report struct {
	tallies []*tally
	byName  map[string]*tally
	notes   []Message
	noted   map[string]bool
	counts  []count
}

// count is a note about some of the rows.
type count struct {
	Message
	rows, first int
}

// tallyOf returns the tally of a column.
func (m *mapping) tallyOf(c *columns, column int) *tally {
	about := &c.about[column]
	if about.tally != nil {
		return about.tally
	}

	name, field := c.label(column), c.fields[column]
	t := m.byName[name+"="+field]
	if t == nil {
		t = &tally{Column: Column{Name: name, Field: field, Use: Imported}, listed: about.derived}
		t.secret = m.isSecret(name, field)
		if field == "" {
			t.Use = Ignored
		} else {
			t.listed = true
			if !m.takes(c, field) {
				t.Use = Ignored // another note says why
			}
		}

		if len(m.tallies) < maxTallies && len(name) <= maxPath {
			m.tallies, m.byName[name+"="+field] = append(m.tallies, t), t
		} else {
			m.note("the file has more columns than can be listed, or their names are too long")
		}
	}

	about.tally = t
	return t
}

// isSecret reports whether the values of a column must not be shown.
func (m *mapping) isSecret(name, field string) bool {
	return field == fieldPassword || field == fieldHash || field == fieldLocked || m.riskOf(name) == riskPassword
}

// takes reports whether the options let a field become part of the links.
func (m *mapping) takes(c *columns, field string) bool {
	switch field {
	case fieldCode, fieldCustom:
		return m.KeepCodes
	case fieldShort:
		return m.KeepCodes || m.KeepDomains
	case fieldDomain:
		return m.keepsDomains(c)
	case fieldCreated, fieldUpdated, fieldTotal:
		return m.KeepHistory
	case fieldVisits:
		return m.KeepHistory || c.has(fieldLimit)
	case fieldCreator, fieldUpdater:
		return m.KeepHistory && m.KeepAuthors
	case fieldOwner:
		return m.KeepHistory && m.Owner == ""
	}
	return true
}

// note adds a note, unless it was added before.
func (r *report) note(text string) { r.noteMessage(Message{Cause: text}) }

func (r *report) noteMessage(m Message) {
	if !r.noted[m.Cause] {
		r.notes = append(r.notes, m)
		r.noted[m.Cause] = true
	}
}

// count adds a row to those about which a note says something.
func (r *report) count(line int, cause string, advice ...Advice) {
	if at := slices.IndexFunc(r.counts, func(c count) bool { return c.Cause == cause }); at >= 0 {
		r.counts[at].rows++
	} else if len(r.counts) < maxCounts {
		r.counts = append(r.counts, count{Message{cause, advice}, 1, line})
	}
}

// Note is a message about a file. The HTTP API shows its kind, so kinds are never renamed.
type Note struct {
	Message
	Kind string
}

// noteKinds has the kinds of the fixed notes that a front end may hide or reword.
var noteKinds = map[string]string{
	noteNewKeys.Cause: "new_keys",
	noteNoHistory:     "no_history",
	noteNoAuthors:     "no_authors",
}

const otherNote = "other"

// NotesWithKinds is Notes for a front end that has to tell the messages apart. It lists ignored columns only once there
// are rows, whose values decide that.
func (f *File) NotesWithKinds() []Note {
	m := f.m
	var ignored []string
	for _, t := range m.tallies {
		if f.rows > 0 && t.Use == Ignored && !t.listed {
			ignored, t.listed = append(ignored, t.Name), true
		}
	}

	var notes []Note
	for _, message := range m.notes {
		notes = append(notes, Note{message, cmp.Or(noteKinds[message.Cause], otherNote)})
	}
	if len(ignored) > 0 {
		text := fmt.Sprintf("format %s; ignored columns: %s", m.last.format(), joinNames(ignored))
		notes = append(notes, Note{Message{Cause: text}, "ignored_columns"})
	}

	for _, c := range m.counts {
		rows := fmt.Sprintf("in %d rows from line %d on, ", c.rows, c.first)
		if c.rows == 1 {
			rows = fmt.Sprintf("in line %d, ", c.first)
		}
		notes = append(notes, Note{Message{rows + c.Cause, c.Advice}, otherNote})
	}

	m.notes, m.counts = nil, nil
	return notes
}

// joinNames returns a list of names for a message.
func joinNames(names []string) string {
	var shown []string
	for _, name := range names[:min(len(names), maxListed)] {
		shown = append(shown, clip(name))
	}
	if len(names) > maxListed {
		shown = append(shown, fmt.Sprintf("and %d more", len(names)-maxListed))
	}
	return strings.Join(shown, ", ")
}

// clip returns the start of a text, and keeps no reference to the rest.
func clip(text string) string {
	if len(text) <= maxClip {
		return strings.Clone(text)
	}
	return strings.ToValidUTF8(text[:maxClip], "") + "…"
}
