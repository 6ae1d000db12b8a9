package linkfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// surroundings are what the lists and objects of a JSON document say about all rows in them.
type surroundings struct {
	off    string // the name of a member which suggests that they are deleted, or otherwise gone
	paused bool   // they are disabled
	domain string // the name of a member that may be their domain
}

func (s *surroundings) add(inner surroundings) {
	s.paused = s.paused || inner.paused
	s.off, s.domain = cmp.Or(s.off, inner.off), cmp.Or(inner.domain, s.domain)
}

// fillers do not change what a name says about links. Other words may, as in includeDisabled.
var fillers = wordSet("is short link links url urls redirects items")

// surroundingsOfName reads the name of a list or an object, such as deletedLinks.
func surroundingsOfName(name string) (s surroundings) {
	if name == "" {
		return s
	}
	words := slices.DeleteFunc(strings.Fields(wordsOf(name)), func(word string) bool { return fillers[word] })
	if len(words) == 1 && pausedWords[words[0]] {
		s.paused = true
	} else if slices.ContainsFunc(words, func(word string) bool { return deadWords[word] }) {
		s.off = name
	}
	return s
}

// surroundingsOf reads the members of an object that is no row. A number is no flag here: it
// may count rows.
func (m *mapping) surroundingsOf(o object) (s surroundings) {
	for i, name := range o.names {
		switch cell := o.cells[i]; {
		case o.about[i].ignored || strings.Contains(name, "."):
		case cell == "true" && o.fields[i] == fieldDisabled, cell == "false" && o.fields[i] == fieldEnabled:
			s.paused = true
		case cell == "true":
			s.add(surroundingsOfName(name))
		case statusNames[normal(name)] && deadWords[strings.ToLower(cell)]:
			s.add(surroundingsOfName(cell))
		case hostName().MatchString(cell) && m.riskOf(name) == riskDomain:
			s.domain = name
		}
	}
	return s
}

// check pauses the links of a row if that is said around it, and refuses the row if they would
// lose anything else.
func (s surroundings) check(m *mapping, row *Row) {
	switch {
	case s.off != "":
		row.Fault = fmt.Errorf("the link may be disabled, because of %q around it: leave it out, or move it to another list", clip(s.off))
	case s.domain != "" && (m.KeepDomains || m.Restore) && row.Link.Domain == "" && m.Domain == "":
		row.Fault = advise(fmt.Errorf("%q around the link may be its domain: put the links of each domain into a file of their own", clip(s.domain)),
			Advice{When: "for each file", Option: "domain"})
	case s.paused && !row.Link.Paused:
		m.count(row.Line, notePaused)
		row.pause()
		return
	default:
		return
	}
	row.Link = client.NewLink{}
}
