package lists

import (
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/domains"
)

// In key order, the links of a domain are a range of each list. Other orders and the counts of
// tags have a second index, with the flag perDomain.

// linksIn returns the number of links in a domain, or of all links for "".
func (r reader) linksIn(domain string) (uint64, error) {
	if domain == "" {
		return r.state.Links, nil
	}
	row, err := domains.Read(r.Reader, domain)
	return row.Links, err
}

// narrowDomain returns "" for the default domain while it has all links, so that it needs no
// indexes of its own.
func (r reader) narrowDomain(domain string) string {
	if domain == schema.DefaultDomain && r.state.DomainLinks == 0 {
		return ""
	}
	return domain
}
