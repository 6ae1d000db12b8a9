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
	off    string // says that they are disabled
	domain string
}

func (a *around) add(inner around) {
	a.off, a.domain = cmp.Or(a.off, inner.off), cmp.Or(inner.domain, a.domain)
}

// aroundName reads the name of a list or an object, such as deletedLinks.
func aroundName(name string) (a around) {
	if name != "" && slices.ContainsFunc(strings.Fields(wordsOf(name)), func(word string) bool { return deadWords[word] }) {
		a.off = name
	}
	return a
}

// aroundOf reads the members of an object that is no row. A number is no flag here: it may count rows.
func (m *mapping) aroundOf(o object) (a around) {
	for i, name := range o.names {
		switch cell := o.cells[i]; {
		case o.about[i].ignored || strings.Contains(name, "."):
		case cell == "true" && (o.fields[i] == fieldDisabled || aroundName(name).off != ""), cell == "false" && o.fields[i] == fieldEnabled:
			a.off = name
		case bareHost.MatchString(cell) && m.riskOf(name) == riskDomain:
			a.domain = name
		}
	}
	return a
}

// check refuses a row whose link would lose what is said around it.
func (a around) check(m *mapping, row *Row) {
	switch {
	case a.off != "":
		row.Fault = fmt.Errorf("the link may be disabled, because of %q around it: leave it out, or move it to another list", clip(a.off))
	case a.domain != "" && m.KeepDomains && row.Link.Domain == "" && m.Domain == "":
		row.Fault = fmt.Errorf("%q around the link may be its domain: import the links of each domain with --domain", clip(a.domain))
	default:
		return
	}
	row.Link = client.NewLink{}
}
