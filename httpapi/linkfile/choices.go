package linkfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// Choices says which losses the user has decided about. An import must not begin with any other.
type Choices struct {
	Domains bool // Options.KeepDomains was given, true or false
	History bool // the user has agreed to do without Options.KeepHistory

	Domain   string                   // to which the links go; "" is the default domain
	DomainAt func(host string) string // as in Options; only called if File.DropsHosts
}

// ChoiceError means that an import would lose something, unless the user sets Option.
type ChoiceError struct {
	error
	Option string // keep_domains, keep_history, sheet or hidden_rows
}

func (e *ChoiceError) Unwrap() error { return e.error }

var errNoHistory = advise(
	errors.New("the file has creation dates, owners or visits, which only an editor or an admin can import, and nobody can add later"),
	Advice{When: "to do without them", Option: "keep_history", Value: "false"})

// CheckChoices returns a *ChoiceError if the user has yet to decide about a loss. Call it after the last row.
func (f *File) CheckChoices(c Choices) error {
	if !c.History && f.m.noted[noteNoHistory] {
		return &ChoiceError{errNoHistory, "keep_history"}
	}
	if c.Domains || !f.DropsHosts() {
		return nil
	}

	var homes []string
	target := cmp.Or(c.DomainAt(c.Domain), strings.ToLower(c.Domain), client.DefaultDomain)
	for _, host := range f.m.hosts {
		if home := cmp.Or(c.DomainAt(host), host, target); !slices.Contains(homes, home) {
			homes = append(homes, home)
		}
	}

	cause := fmt.Errorf("the file has links of several hosts (%s)", joinNames(homes))
	if len(homes) == 1 {
		added := storedDomain(c.DomainAt(homes[0]))
		if added == "" || added == target {
			return nil
		}
		cause = fmt.Errorf("the file has links of the domain %s", added)
	}
	return &ChoiceError{advise(cause,
		Advice{When: "to keep each link on its host", Option: "keep_domains"},
		Advice{When: "to put all into the domain " + target, Option: "keep_domains", Value: "false"}), "keep_domains"}
}

// DropsHosts reports whether a link so far keeps its short code, but not the host that its row names.
func (f *File) DropsHosts() bool {
	return slices.ContainsFunc(f.m.hosts, func(host string) bool { return host != "" })
}

// dropHost records the host of a short code that the link keeps, unless it keeps the host too. "" is the
// default domain of the file.
func (d *draft) dropHost(host string) {
	m := d.m
	host = strings.ToLower(host)
	if !m.keepsDomains(d.c) && len(m.hosts) < maxListed && !slices.Contains(m.hosts, host) {
		m.hosts = append(m.hosts, strings.Clone(host))
	}
}
