package domains

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Short URLs get printed, so a host name must not start to serve other links by accident. So besides its domains,
// the cluster remembers two kinds of host names, until an admin tells it to forget them:
//
//   - A current or former host of the default domain keeps serving the default domain's links, and cannot be added
//     as a separate domain.
//   - The host of a deleted domain serves no links at all, if that domain ever had links (see deleted.go).
//
// A host can be of both kinds, if an admin deletes a domain and then uses its host in the default domain's base
// URL. That host serves the default domain.

// MaxHosts limits each list of pb.Hosts: every node keeps them in memory. Only a restore can exceed it.
const MaxHosts = 1000

// Hosts are the hosts that the cluster remembers. Both lists are sorted, and must not be modified.
type Hosts struct {
	OfDefault []string // the default domain has had them, or still has them
	Deleted   []string // they belonged to deleted domains
}

// RememberHost records a host of the default domain.
func (t *Table) RememberHost(name string) *pb.Result {
	switch {
	case !schema.IsDomainName(name) || name == schema.DefaultDomain:
		return refusal.New(pb.Code_INVALID, "host %.80q", name)
	case t.rows[name] != nil:
		return refusal.New(pb.Code_DOMAIN_EXISTS, "%s", name)
	case t.isOfDefault(name):
		return &pb.Result{}
	case len(t.hosts.OfDefault) >= MaxHosts:
		return refusal.New(pb.Code_TOO_MANY_DOMAINS, "the default domain has had %d hosts; forget some", MaxHosts)
	}

	t.putHosts(with(t.hosts.OfDefault, name), t.hosts.Forgotten)
	return &pb.Result{}
}

// ForgetHost makes a remembered host an ordinary one, which serves the default domain and can be added as a domain.
func (t *Table) ForgetHost(name string) *pb.Result {
	if t.rows[name] != nil || name == schema.DefaultDomain {
		return refusal.New(pb.Code_DOMAIN_IN_USE, "%s is a domain, not a remembered host", name)
	}

	forgotten := t.hosts.Forgotten
	isDeleted := schema.IsDomainName(name) && !slices.Contains(forgotten, name) && hadLink(t.tx.Batch, name)
	switch {
	case !isDeleted && !t.isOfDefault(name):
		return refusal.New(pb.Code_DOMAIN_NOT_FOUND, "%.253s; the cluster does not remember such a host", name)
	case isDeleted && len(forgotten) >= MaxHosts:
		return refusal.New(pb.Code_TOO_MANY_DOMAINS, "the cluster can forget at most %d deleted domains", MaxHosts)
	case isDeleted:
		forgotten = with(forgotten, name)
	}

	t.putHosts(without(t.hosts.OfDefault, name), forgotten)
	return &pb.Result{}
}

func (t *Table) isOfDefault(name string) bool { return slices.Contains(t.hosts.OfDefault, name) }

// dropHost removes a domain's name from both lists, so that its host serves no links after its deletion.
func (t *Table) dropHost(name string) {
	if t.isOfDefault(name) || slices.Contains(t.hosts.Forgotten, name) {
		t.putHosts(without(t.hosts.OfDefault, name), without(t.hosts.Forgotten, name))
	}
}

func (t *Table) putHosts(ofDefault, forgotten []string) {
	t.hosts = &pb.Hosts{OfDefault: ofDefault, Forgotten: forgotten}
	t.tx.Put(store.Meta, schema.HostsKey, t.hosts)
	t.tx.Unpublished = true
}

// rememberedHosts returns the hosts for readers. It omits those that a restore has made domains.
func (t *Table) rememberedHosts() *Hosts {
	isDomain := func(name string) bool { return t.rows[name] != nil }
	deleted := maps.Clone(t.deleted)
	for _, name := range slices.Concat(t.hosts.OfDefault, t.hosts.Forgotten) {
		delete(deleted, name)
	}

	return &Hosts{
		OfDefault: slices.DeleteFunc(slices.Clone(t.hosts.OfDefault), isDomain),
		Deleted:   slices.Sorted(maps.Keys(deleted)),
	}
}

// PublishedHosts returns the remembered hosts without taking a lock.
func (t *Table) PublishedHosts() Hosts { return *t.publishedHosts.Load() }

// RestoredHosts returns the remembered host names after a restore, or nil if there are none. It merges the
// cluster's lists with the backup's, because short URLs with any of these hosts may have been printed.
//
// RestoredHosts ignores a host from the backup's lists if the cluster has ever had links in a domain of that name.
// The backup's entry may then be outdated. For example, the backup lists a.example as a former host of the default
// domain. But an admin has since made the cluster forget that host, added a.example as a separate domain, and created
// links in it.
func RestoredHosts(current schema.Reader, backed *pb.Hosts) (*pb.Hosts, error) {
	own := &pb.Hosts{}
	if err := schema.ReadRow(current, store.Meta, schema.HostsKey, own); err != nil {
		return nil, err
	}

	merge := func(ours, theirs []string) []string {
		theirs = slices.DeleteFunc(slices.Clone(theirs), func(name string) bool { return hadLink(current, name) })
		return with(ours, theirs...)
	}
	merged := &pb.Hosts{
		OfDefault: merge(own.OfDefault, backed.GetOfDefault()),
		Forgotten: merge(own.Forgotten, backed.GetForgotten()),
	}
	if proto.Size(merged) == 0 {
		return nil, nil
	}
	return merged, nil
}

// with returns a sorted copy of a list that also has the names.
func with(list []string, names ...string) []string {
	all := slices.Concat(list, names)
	slices.Sort(all)
	return slices.Compact(all)
}

// without returns a copy of a list that lacks the name.
func without(list []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(other string) bool { return other == name })
}
