package linkfile

import (
	"cmp"
	"fmt"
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

// pausedWords are the deadWords that leave no doubt that a link still has its code.
var pausedWords = wordSet("disabled deactivated inactive paused suspended")

// aroundName reads the name of a list or an object, such as deletedLinks.
func aroundName(name string) (a around) {
	if name == "" {
		return a
	}
	for word := range strings.FieldsSeq(wordsOf(name)) {
		if pausedWords[word] {
			a.paused = true
		} else if deadWords[word] {
			a.off = name
		}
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
	case a.paused:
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
