package lists

import (
	"errors"

	"github.com/kgs-cluster/kgs/fsm/internal/domains"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// In key order, the links of a domain are a range of each list. Other orders and the counts of tags have a second
// index, with the flag perDomain.

// linksIn returns the number of links in a domain, or of all links for "".
func (r reader) linksIn(domain string) (uint64, error) {
	if domain == "" {
		return r.links()
	}
	row, err := domains.Read(r.Reader, domain)
	return row.Links, err
}

// narrowing returns "" for the default domain while it has all links, so that it needs no indexes of its own.
func (r reader) narrowing(domain string) (string, error) {
	if domain != schema.DefaultDomain {
		return domain, nil
	}
	state := &pb.ClusterState{}
	if err := schema.GetRow(r, store.Meta, schema.StateKey, state); err != nil || state.DomainLinks == 0 {
		return "", err
	}
	return domain, nil
}

// inDomain returns the list that has only the links of the query's domain. While that is being built, the list
// of all domains serves: lists that worked must not fail when another domain gets its first link.
func (l *listing) inDomain(s source) (source, error) {
	own := source{s.index | perDomain, s.name}
	err := l.need(own.index)
	if missing, ok := errors.AsType[*IndexError](err); ok && missing.Started && l.need(s.index) == nil {
		return s, nil
	}
	return own, err
}
