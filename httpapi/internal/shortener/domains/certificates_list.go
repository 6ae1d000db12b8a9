package domains

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// Served is a certificate from the CA, and whom it serves.
type Served struct {
	client.Certificate
	Domain  string // possibly fsm.DefaultDomain
	RetryAs string // the name by which a client asks for another order
}

// ListCertificates returns the certificates of the default domain, its former hosts and the domains
// in set. It returns none if source is nil or orders none. It does not wait.
func ListCertificates(source Certificates, set *fsm.DomainSet) []Served {
	if source == nil {
		return nil
	}

	var all []Served
	names := append(slices.Collect(set.Names()), fsm.DefaultDomain)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if c := source.Certificate(name); c != nil {
			all = append(all, Served{Certificate: *c, Domain: name, RetryAs: name})
		}
	}

	if keeper, ok := source.(hostKeeper); ok {
		for _, c := range keeper.FormerHosts() {
			all = append(all, Served{Certificate: c, Domain: fsm.DefaultDomain, RetryAs: c.Name})
		}
	}
	return all
}
