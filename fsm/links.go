package fsm

import (
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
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
	if refused := m.checkTimes(link); refused != nil {
		return refused, nil
	}
	if op.FindIfExists {
		if found, err := m.findLink(op, link); found != nil || err != nil {
			return found, err
		}
	}
	if op.MaxLinks != 0 && m.owners[link.Owner] >= op.MaxLinks {
		return refusal.New(pb.Code_TOO_MANY_LINKS, "%s has %d", link.Owner, m.owners[link.Owner]), nil
	}
	var key string
	var refused *pb.Result
	switch {
	case op.Alias != "":
		key = m.folding.Canonical(op.Alias)
		refused = m.claimAlias(op.Domain, op.Alias, key)
	case op.TakenKey != "":
		key = m.folding.Canonical(op.TakenKey)
		refused = m.checkTaken(op, key)
	case op.FindIfExists && op.Generated == nil: // the leader expected to find a link, so it sent no key
		refused = refusal.New(pb.Code_GENERATED_KEY_BOUND, "none was given")
	default:
		key = op.Generated.GetKey()
		refused = m.checkGenerated(op.Keyspace, op.Generated)
	}
	if refused != nil {
		return refused, nil
	}
	if id := LinkID(op.Domain, key); id != key {
		if op.Alias == "" || m.folding.Has(key) {
			m.markBound(key)
		}
		key = id
		m.domains.CountLinks(id, 1)
	}
	m.putLink(LinkCreated, key, link)
	m.addIndexes(key, link)
	m.indexes.Update(key, nil, link)
	m.countLinks(link.Owner, 1)
	m.tx.State.Links++
	return &pb.Result{Key: key, Link: link}, nil
}

// findLink returns an existing link that is equivalent to the wanted one, or nil. If the command names an alias or a
// taken key, only the link with that key is considered.
func (m *Machine) findLink(op *pb.CreateLink, want *pb.Link) (*pb.Result, error) {
	if key := op.Alias + op.TakenKey; key != "" { // at most one of the two is set
		return m.urls.FindAmong(want, m.linkKey(LinkID(op.Domain, key)))
	}
	return m.urls.Find(op.Domain, want)
}

// claimAlias moves the alias to used_keys in every key space to which it belongs. It takes the alias as given
// and in its canonical form. If it refuses, it may have called claimAliases but has changed nothing else.
func (m *Machine) claimAlias(domain, written, alias string) *pb.Result {
	id := LinkID(domain, alias)
	if m.tx.Batch.Has(store.Links, []byte(id)) || written != alias && m.tx.Uses(cmdset.OneAliasPerKey) && m.tx.Batch.Has(store.Links, []byte(LinkID(domain, written))) {
		return refusal.New(pb.Code_ALIAS_TAKEN, "%s", id)
	}
	type claim struct {
		space *space
		pos   uint64
	}
	var claims []claim
	for _, s := range m.spaces {
		pos, ok := s.perm.Position(alias)
		if !ok {
			continue
		}
		_, used, taken := m.used(s).Find(pos)
		if !taken && s.row.ClaimFrom != "" && s.row.CaseInsensitive && m.tx.Uses(cmdset.OneAliasPerKey) {
			if !m.claimMore(s) {
				return &pb.Result{Code: pb.Code_ALIASES_NOT_CLAIMED}
			}
			_, used, taken = m.used(s).Find(pos)
		}
		if taken && m.isShared(s, used, alias) {
			continue
		}
		if taken {
			return refusal.New(pb.Code_ALIAS_TAKEN, "%s", id)
		}
		claims = append(claims, claim{s, pos})
	}
	for _, c := range claims {
		m.claim(c.space, c.pos)
	}
	return nil
}

// claim moves one position, which is unused or not yet generated, to used_keys.
func (m *Machine) claim(s *space, pos uint64) {
	run := runsOf([]uint64{pos})[0]
	if m.unused(s).Remove(run) {
		s.row.Unused--
	}
	m.expect(m.used(s).Insert(run, &pb.Used{
		Purpose: pb.Purpose_ALIAS,
		Node:    m.tx.Node, Term: m.tx.Term, Index: m.tx.Index, Time: m.tx.State.Clock,
	}), s, run, "free for an alias, and used too")
	s.row.Used++
	s.dirty = true
}

// checkTaken refuses a key that cannot have been issued to the caller.
func (m *Machine) checkTaken(op *pb.CreateLink, key string) *pb.Result {
	s, refused := m.spaceWith(op.Keyspace, key)
	if refused != nil {
		return refused
	}
	pos, ok := s.perm.Position(key)
	if !ok {
		return refusal.New(pb.Code_NOT_IN_KEYSPACE, "%s is not a key of %q: %s", key, s.row.Name, s.perm.Fault(key))
	}
	_, row, ok := m.used(s).Find(pos)
	// The key may have been leased by this leader, but not have been in its buffer yet when it checked.
	notIssued := ok && !row.Direct && row.Term == m.tx.Term && row.Index > op.BufferedTo
	if !ok || row.Purpose != pb.Purpose_LEASE || notIssued {
		return refusal.New(pb.Code_KEY_NOT_TAKEN, "%s", key)
	}
	if refused := m.checkReceipt(op, s, pos, row.Lease); refused != nil {
		return refused
	}
	if m.isBound(s, row.Lease, pos, key) {
		return refusal.New(pb.Code_KEY_BOUND, "%s", key)
	}
	m.bind(s, pos, key)
	return nil
}

// checkReceipt refuses a link under a taken key if its receipt is wrong, or missing although the key space
// requires it.
func (m *Machine) checkReceipt(op *pb.CreateLink, s *space, pos, lease uint64) *pb.Result {
	if len(op.Receipt) == 0 {
		if lengths := m.lengths[s.row.Name]; !lengths[len(lengths)-1].row.RequireReceipt {
			return nil
		}
		return refusal.New(pb.Code_RECEIPT_REQUIRED, "%s", op.TakenKey)
	}
	receipt, err := receipts.OpenAny(op.Link.Owner, m.tx.State.ReceiptSecret, op.Receipt)
	if granted, ok := receipts.LeaseOf(receipt, pos); err != nil || !ok || granted != lease || receipt.Space != s.row.Id {
		return refusal.New(pb.Code_INVALID_RECEIPT, "it did not come with %s", op.TakenKey)
	}
	return nil
}

// checkGenerated refuses a key that is not, or no longer, part of the lease that the leader named.
func (m *Machine) checkGenerated(space string, key *pb.GeneratedKey) *pb.Result {
	s, refused := m.spaceWith(space, key.GetKey())
	if refused != nil {
		return refused
	}
	if !m.lastKeys.has(s, key.GetPosition(), key.GetKey()) || m.folding.Canonical(key.GetKey()) != key.GetKey() {
		return refusal.New(pb.Code_INVALID, "%q is not the key at position %d of %q", key.GetKey(), key.GetPosition(), s.row.Name)
	}
	row := m.leased(s, key.GetPosition())
	if row == nil || row.Lease != key.GetLease() || row.Purpose != pb.Purpose_LEASE ||
		m.isBound(s, row.Lease, key.GetPosition(), key.GetKey()) {
		return refusal.New(pb.Code_GENERATED_KEY_BOUND, "%s", key.GetKey())
	}
	m.bind(s, key.GetPosition(), key.GetKey())
	return nil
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

// leased returns the used_keys row of a position, or nil. Generated keys come from few leases, so the last
// row found usually fits. It is cached until it changes.
func (m *Machine) leased(s *space, pos uint64) *pb.Used {
	if m.lastLease.space != s || !m.lastLease.run.Contains(pos) {
		run, row, ok := m.used(s).Find(pos)
		if !ok {
			return nil
		}
		m.lastLease = leaseRow{s, run, row}
	}
	return m.lastLease.row
}

// keyRun caches the keys of consecutive positions. A leader hands out keys in this order, and encrypting many
// positions at once takes a third of the time per key.
type keyRun struct {
	space    *space
	from, to uint64
	keys     []byte // concatenated
}

const keysInARow = 16

// has reports whether key is the key at a position.
func (r *keyRun) has(s *space, pos uint64, key string) bool {
	if pos >= s.perm.Size() {
		return false
	}
	if r.space != s || pos < r.from || pos >= r.to {
		count := uint64(1)
		if r.space == s && pos == r.to {
			count = min(keysInARow, s.perm.Size()-pos)
		}
		r.space, r.from, r.to = s, pos, pos+count
		r.keys = s.perm.AppendKeys(r.keys[:0], pos, count)
	}
	length := len(r.keys) / int(r.to-r.from)
	at := int(pos-r.from) * length
	return string(r.keys[at:at+length]) == key
}

// linkKey returns the key under which a link is stored, given the key in a command.
func (m *Machine) linkKey(key string) string {
	if len(m.folding) == 0 || m.tx.Batch.Has(store.Links, []byte(key)) {
		return key
	}
	return m.folding.Canonical(key)
}
