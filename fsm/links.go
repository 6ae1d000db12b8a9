package fsm

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// createLink creates a link under an alias, a key that the caller took before, or a generated key.
func (m *Machine) createLink(op *pb.CreateLink) (*pb.Result, error) {
	if op.Link == nil {
		return refusal.New(pb.Code_INVALID, "no link to create"), nil
	}
	if m.tx.Uses(cmdset.Domains) && strings.HasPrefix(op.Alias, schema.DomainMark) {
		return refusal.New(pb.Code_INVALID, "an alias that starts with %s", schema.DomainMark), nil
	}
	if refused := m.domains.Need(op.Domain); refused != nil {
		return refused, nil
	}
	if refused := checkRulesAndPassword(op.Link.Rules, op.Link.PasswordHash); refused != nil {
		return refused, nil
	}
	link := schema.CreatedLink(op, m.tx.State.Clock)
	if refused := m.checkNew(link, op.History); refused != nil {
		return refused, nil
	}
	if op.FindIfExists {
		if found, err := m.findLink(op, link); found != nil || err != nil {
			return found, err
		}
	}
	if op.MaxLinks != 0 && m.owners.links[link.Owner] >= op.MaxLinks {
		return refusal.New(pb.Code_TOO_MANY_LINKS, "%s has %d", link.Owner, m.owners.links[link.Owner]), nil
	}
	key, refused := m.keys.Assign(op)
	if refused != nil {
		return refused, nil
	}
	if id := LinkID(op.Domain, key); id != key {
		key = id
		m.domains.CountLinks(id, 1)
	}
	m.putLink(LinkCreated, key, link)
	m.addIndexes(key, link)
	m.indexes.Update(key, nil, link)
	m.owners.add(link.Owner, 1)
	m.tx.State.Links++
	return &pb.Result{Key: key, Link: link}, m.addEarlierVisits(key, op.History)
}

// findLink returns an existing link that is equivalent to the wanted one, or nil. If the command names an alias or a
// taken key, only the link with that key is considered.
func (m *Machine) findLink(op *pb.CreateLink, want *pb.Link) (*pb.Result, error) {
	if key := op.Alias + op.TakenKey; key != "" { // at most one of the two is set
		return m.urls.FindAmong(want, m.linkKey(LinkID(op.Domain, key)))
	}
	return m.urls.Find(op.Domain, want)
}

func (m *Machine) updateLink(op *pb.UpdateLink) (*pb.Result, error) {
	key := m.linkKey(op.Key)
	link, refused, err := m.tx.Link(key)
	if link == nil {
		return refused, err
	}
	if refused := mayChange(link.Owner, op.As); refused != nil {
		return refused, nil
	}
	if refused := hasVersion(key, link, op.IfVersion); refused != nil {
		return refused, nil
	}
	if refused := checkRulesAndPassword(op.Rules, op.GetPasswordHash()); refused != nil {
		return refused, nil
	}
	old := link
	if link = updated(old, op, m.tx.State.Clock); op.ExpiresAt != nil || op.Ttl != nil || op.NotBefore != nil {
		if refused := m.checkTimes(link); refused != nil {
			return refused, nil
		}
	}
	if m.tx.Uses(cmdset.LinkVersions) {
		link.Version++
	}
	m.attribute(link, op)
	m.changeIndexes(key, old, link)
	m.indexes.Update(key, old, link)
	m.putLink(LinkChanged, key, link)
	return &pb.Result{Key: key, Link: link}, nil
}

// hasVersion refuses a change that was meant for another version of the link.
func hasVersion(key string, link *pb.Link, want *uint64) *pb.Result {
	if want != nil && *want != link.Version {
		return refusal.New(pb.Code_LINK_CHANGED, "%s has version %d, not %d", key, link.Version, *want)
	}
	return nil
}

// deleteLink replaces the link with a tombstone, so that its key is never issued again.
func (m *Machine) deleteLink(op *pb.DeleteLink) (*pb.Result, error) {
	key := m.linkKey(op.Key)
	link, refused, err := m.tx.Link(key)
	if link == nil {
		return refused, err
	}
	if refused := mayChange(link.Owner, op.As); refused != nil {
		return refused, nil
	}
	if refused := hasVersion(key, link, op.IfVersion); refused != nil {
		return refused, nil
	}
	m.bury(key, link, m.tombstone(link))
	return &pb.Result{Key: key}, nil
}

func (m *Machine) tombstone(link *pb.Link) *pb.Link {
	return &pb.Link{CreatedAt: link.CreatedAt, DeletedAt: max(m.tx.State.Clock, 1), Alias: link.Alias}
}

func (m *Machine) putTags(key string, tags []string) {
	for _, tag := range tags {
		m.tx.Batch.Put(store.LinkTags, schema.TagKey(tag, key), nil)
	}
}

func (m *Machine) deleteTags(key string, tags []string) {
	for _, tag := range slices.Compact(slices.Sorted(slices.Values(tags))) {
		m.tx.Batch.Delete(store.LinkTags, schema.TagKey(tag, key))
	}
}

// putLink writes a link's row or the tombstone that replaces it.
func (m *Machine) putLink(kind ChangeKind, key string, row *pb.Link) {
	var encoded []byte
	if kind == LinkCreated { // there has never been a row with this key
		encoded = m.tx.Add(store.Links, []byte(key), row)
	} else {
		m.cache.Forget(key)
		encoded = m.tx.Put(store.Links, []byte(key), row)
	}
	m.changes.Add(m.tx.Index, kind, key, encoded)
	m.webhooks.QueueChange(kind, key, encoded)
}

// linkKey returns the key under which a link is stored, given the key in a command.
func (m *Machine) linkKey(key string) string {
	if m.keys.Folding().IsEmpty() || m.tx.Batch.Has(store.Links, []byte(key)) {
		return key
	}
	return m.keys.Folding().Canonical(key)
}
