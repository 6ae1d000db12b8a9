package linkfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// around is what the lists and objects of a JSON document say about all rows in them. It has the names of members.
type around struct {
	off    string // suggests that they are deleted, or otherwise gone
	paused bool   // they are disabled
	domain string
}

func (a *around) add(inner around) {
	a.paused = a.paused || inner.paused
	a.off, a.domain = cmp.Or(a.off, inner.off), cmp.Or(inner.domain, a.domain)
}

// fillers do not change what a name says about links. Other words may, as in includeDisabled.
var fillers = wordSet("is short link links url urls redirects items")

// aroundName reads the name of a list or an object, such as deletedLinks.
func aroundName(name string) (a around) {
	if name == "" {
		return a
	}
	words := slices.DeleteFunc(strings.Fields(wordsOf(name)), func(word string) bool { return fillers[word] })
	if len(words) == 1 && pausedWords[words[0]] {
		a.paused = true
	} else if slices.ContainsFunc(words, func(word string) bool { return deadWords[word] }) {
		a.off = name
	}
	return a
}

// aroundOf reads the members of an object that is no row. A number is no flag here: it may count rows.
func (m *mapping) aroundOf(o object) (a around) {
	for i, name := range o.names {
		switch cell := o.cells[i]; {
		case o.about[i].ignored || strings.Contains(name, "."):
		case cell == "true" && o.fields[i] == fieldDisabled, cell == "false" && o.fields[i] == fieldEnabled:
			a.paused = true
		case cell == "true":
			a.add(aroundName(name))
		case statusNames[normal(name)] && deadWords[strings.ToLower(cell)]:
			a.add(aroundName(cell))
		case bareHost.MatchString(cell) && m.riskOf(name) == riskDomain:
			a.domain = name
		}
	}
	return a
}

// check pauses the links of a row if that is said around it, and refuses the row if they would lose anything else.
func (a around) check(m *mapping, row *Row) {
	switch {
	case a.off != "":
		row.Fault = fmt.Errorf("the link may be disabled, because of %q around it: leave it out, or move it to another list", clip(a.off))
	case a.domain != "" && m.KeepDomains && row.Link.Domain == "" && m.Domain == "":
		row.Fault = fmt.Errorf("%q around the link may be its domain: import the links of each domain with --domain", clip(a.domain))
	case a.paused && !row.Link.Paused:
		m.count(row.Line, notePaused)
		row.Link.Paused = true
		for i := range m.more {
			m.more[i].Link.Paused = true
		}
		return
	default:
		return
	}
	row.Link = client.NewLink{}
}
