package fsm

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// MaxDomains limits the domains besides the default one: every node keeps them in memory. Only a restore
	// can exceed it.
	MaxDomains = 1000
	// MaxDomainName is the maximum length of a domain's name in bytes, as in the DNS.
	MaxDomainName = schema.MaxDomainName
)

// The refusals that concern domains.
var (
	ErrDomainNotFound = errors.New("no such domain")
	ErrDomainExists   = errors.New("the domain already exists")
	ErrDomainInUse    = errors.New("the domain is in use")
	ErrTooManyDomains = errors.New("too many domains")
)

// domainState belongs to the applying goroutine.
type domainState struct {
	rows     map[string]*pb.Domain // by name
	dirty    map[string]bool       // the current entry changed their number of links
	hadLinks bool                  // links has rows of other domains than the default one, if only tombstones
}

// count returns the number of domains besides the default one.
func (d *domainState) count() int {
	if d.rows[DefaultDomain] != nil {
		return len(d.rows) - 1
	}
	return len(d.rows)
}

func (m *Machine) loadDomains() error {
	m.domains = domainState{rows: map[string]*pb.Domain{}, dirty: map[string]bool{}}
	err := m.db.Scan(store.Links, []byte(schema.DomainMark), nil, func(_, _ []byte) bool {
		m.domains.hadLinks = true
		return false
	})
	return cmp.Or(err, schema.ScanRows(m.db, store.Domains, func(_ []byte, row *pb.Domain) error {
		m.domains.rows[row.Name] = row
		return nil
	}))
}

// needDomain refuses a domain that does not exist.
func (m *Machine) needDomain(name string) *pb.Result {
	if name == "" || name == DefaultDomain || m.domains.rows[name] != nil {
		return nil
	}
	return refusal.New(pb.Code_DOMAIN_NOT_FOUND, "%s; an admin can add it with 'kgs domains add'", name)
}

func (m *Machine) putDomain(op *pb.PutDomain) *pb.Result {
	row := &pb.Domain{Name: op.Name}
	if old := m.domains.rows[op.Name]; old != nil {
		row = proto.CloneOf(old)
	}
	schema.Patch(&row.RootUrl, op.RootUrl)
	schema.Patch(&row.UnknownKeyUrl, op.UnknownKeyUrl)
	schema.Patch(&row.UnknownPathUrl, op.UnknownPathUrl)
	switch missing := m.needDomain(op.Name); {
	case !schema.IsValidDomain(row) || !m.tx.Uses(cmdset.Domains):
		return refusal.New(pb.Code_INVALID, "domain %.80q", op.Name)
	case !op.Create && missing != nil:
		return missing
	case op.Create && missing == nil:
		return refusal.New(pb.Code_DOMAIN_EXISTS, "%s", op.Name)
	case op.Create && m.domains.count() >= MaxDomains:
		return refusal.New(pb.Code_TOO_MANY_DOMAINS, "the limit is %d; delete unused ones", MaxDomains)
	case op.Create:
		row.CreatedAt = m.tx.State.Clock
	}
	m.tx.Put(store.Domains, []byte(row.Name), row)
	m.domains.rows[row.Name], m.tx.Unpublished = row, true
	return &pb.Result{Domain: withLinks(proto.CloneOf(row), m.tx.State)}
}

// deleteDomain leaves the tombstones of the domain's links, so their aliases stay used if it is added again.
func (m *Machine) deleteDomain(op *pb.DeleteDomain) *pb.Result {
	row := m.domains.rows[op.Name]
	switch {
	case op.Name == DefaultDomain:
		return refusal.New(pb.Code_DOMAIN_IN_USE, "the default domain cannot be deleted")
	case row == nil:
		return refusal.New(pb.Code_DOMAIN_NOT_FOUND, "%s", op.Name)
	case row.Links > 0:
		return refusal.New(pb.Code_DOMAIN_IN_USE, "%s has links (%d); delete them first", op.Name, row.Links)
	}
	var tokens, expired []string // they would be valid again for the next user of the name
	for id, token := range m.tokens {
		switch {
		case token.Domain != op.Name:
		case !tokenExpired(token, m.tx.Now()):
			tokens = append(tokens, id)
		case m.tx.Uses(cmdset.ExpiryByEntryTime): // perhaps only by a wrong clock
			expired = append(expired, id)
		}
	}
	if len(tokens) > 0 {
		return refusal.New(pb.Code_DOMAIN_IN_USE, "%s has tokens (%d), such as %s; revoke them first", op.Name, len(tokens), slices.Min(tokens))
	}
	for _, hook := range m.hooks.all {
		if hook.Domain == op.Name {
			return refusal.New(pb.Code_DOMAIN_IN_USE, "%s has the webhook %s; delete it first", op.Name, hook.Id)
		}
	}
	slices.Sort(expired)
	for _, id := range expired {
		m.deleteToken(id)
	}
	m.tx.Batch.Delete(store.Domains, []byte(op.Name))
	m.tx.Batch.Delete(store.LinkVisits, missKey(op.Name))
	delete(m.domains.rows, op.Name)
	delete(m.domains.dirty, op.Name)
	m.tx.Unpublished = true
	return &pb.Result{Domain: row}
}

// countInDomain adds links to the count of the domain to which the ID belongs.
func (m *Machine) countInDomain(id string, links int) {
	name, _ := SplitID(id)
	if row := m.domains.rows[name]; row != nil {
		row.Links += uint64(links)
		m.tx.State.DomainLinks += uint64(links)
		m.domains.dirty[name], m.domains.hadLinks = true, true
	}
}

func (m *Machine) writeDomains() {
	if len(m.domains.dirty) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(m.domains.dirty)) {
		m.tx.Put(store.Domains, []byte(name), m.domains.rows[name])
	}
	clear(m.domains.dirty)
}

// withLinks completes the row of the default domain.
func withLinks(row *pb.Domain, state *pb.ClusterState) *pb.Domain {
	if row.Name == DefaultDomain {
		row.Links = state.Links - state.DomainLinks
	}
	return row
}

// DomainSet is an immutable copy of the domains, without their numbers of links. A nil set is empty.
type DomainSet struct{ rows map[string]*pb.Domain }

// Get returns the row of a domain, which must not be modified, or nil.
func (s *DomainSet) Get(name string) *pb.Domain {
	if s == nil {
		return nil
	}
	return s.rows[name]
}

func (m *Machine) publishDomains() {
	var set *DomainSet
	if len(m.domains.rows) > 0 {
		set = &DomainSet{make(map[string]*pb.Domain, len(m.domains.rows))}
		for name, row := range m.domains.rows {
			set.rows[name] = proto.CloneOf(row)
			set.rows[name].Links = 0
		}
	}
	m.readDomains.Store(set)
}

// DomainSet returns the current domains without taking a lock, or nil if there are none.
func (m *Machine) DomainSet() *DomainSet { return m.readDomains.Load() }

// Domains returns the default domain and then the others by name, with their numbers of links.
func (m *Machine) Domains() ([]*pb.Domain, error) {
	r, err := m.db.Reader()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	first, failed := listReader{r}.domain(DefaultDomain)
	rows := []*pb.Domain{first}
	err = r.Scan(store.Domains, nil, nil, func(name, value []byte) bool {
		if row := (&pb.Domain{}); string(name) != DefaultDomain {
			rows, failed = append(rows, row), cmp.Or(failed, proto.Unmarshal(value, row))
		}
		return failed == nil
	})
	return rows, cmp.Or(err, failed)
}
