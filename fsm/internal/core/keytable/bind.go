package keytable

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
	"github.com/kgs-cluster/kgs/store"
)

// Assign returns the key of a new link, or a refusal. It claims an alias. For any other key, it
// checks that the key is leased and never had a link. The caller must then create the link.
func (t *Tables) Assign(op *pb.CreateLink) (key string, refused *pb.Result) {
	if op.Alias == "" {
		if refused := cmp.Or(t.refuseRedeemable(op.Keyspace), t.refuseStandalone(op.Keyspace)); refused != nil {
			return "", refused
		}
	}

	switch {
	case op.Alias != "":
		key = t.folding.Canonical(op.Alias)
		refused = t.claimAlias(op.Domain, op.Alias, key)
	case op.TakenKey != "":
		key = t.folding.Canonical(op.TakenKey)
		refused = t.bindTaken(op, key)
	case op.FindIfExists && op.Generated == nil: // the leader expected to find a link, so it sent no key
		refused = refusal.New(pb.Code_GENERATED_KEY_BOUND, "none was given")
	default:
		key = op.Generated.GetKey()
		refused = t.bindGenerated(op.Keyspace, op.Generated)
	}

	if refused == nil && schema.LinkID(op.Domain, key) != key && (op.Alias == "" || t.folding.Has(key)) {
		t.markBound(op.Domain, key)
	}
	return key, refused
}

// NeedForLinks returns a refusal unless name is "" or the name of a key space whose keys can
// get links.
func (t *Tables) NeedForLinks(name string) *pb.Result {
	return cmp.Or(t.Need(name), t.refuseRedeemable(name), t.refuseStandalone(name))
}

// refuseStandalone returns a refusal if the key space is standalone.
func (t *Tables) refuseStandalone(name string) *pb.Result {
	if lengths := t.lengths[cmp.Or(name, spacerow.Default)]; lengths != nil && lengths[0].row.Standalone {
		return refusal.New(pb.Code_STANDALONE, "%q", lengths[0].row.Name)
	}
	return nil
}

// bindTaken binds a key that the caller took before. It refuses one that cannot have been
// issued to the caller.
func (t *Tables) bindTaken(op *pb.CreateLink, key string) *pb.Result {
	s, refused := t.lengthFor(op.Keyspace, key)
	if refused != nil {
		return refused
	}

	pos, ok := s.perm.Position(key)
	if !ok {
		return refusal.New(pb.Code_NOT_IN_KEYSPACE, "%s is not a key of %q: %s", key, s.row.Name, s.perm.Fault(key))
	}

	_, row, ok := t.used(s).Find(pos)
	// The leader has checked that the key is not in its buffer. That check misses leases that
	// reached the buffer later.
	notIssued := ok && !row.Direct && row.Term == t.tx.Term && row.Index > op.BufferedTo
	if ok && row.Purpose == pb.Purpose_BLOCKED {
		row, ok = t.leaseBeforeRestore(s, pos)
		notIssued = false // a restore empties all buffers
	}
	if !ok || row.Purpose != pb.Purpose_LEASE || notIssued || t.exclusionAt(s, pos) == schema.NeverIssued {
		return refusal.New(pb.Code_KEY_NOT_TAKEN, "%s", key)
	}
	if refused := t.checkReceipt(op, s, pos, row.Lease); refused != nil {
		return refused
	}
	if t.isBound(s, pos, key) {
		return refusal.New(pb.Code_KEY_BOUND, "%s", key)
	}

	t.bind(s, pos, key)
	return nil
}

// leaseBeforeRestore returns the lease that a blocked position had before a restore, if the
// restore has recorded it.
func (t *Tables) leaseBeforeRestore(s *space, pos uint64) (*pb.Used, bool) {
	run, row, ok := schema.UsedRow(t.tx.Batch.Floor(store.HeldKeys, schema.SpaceKey(s.row.Id), schema.PositionKey(s.row.Id, pos)))
	return row, ok && run.Contains(pos)
}

// checkReceipt refuses a link under a taken key if its receipt is wrong, or missing although
// the key space requires it.
func (t *Tables) checkReceipt(op *pb.CreateLink, s *space, pos, lease uint64) *pb.Result {
	if len(op.Receipt) == 0 {
		if lengths := t.lengths[s.row.Name]; !lengths[len(lengths)-1].row.RequireReceipt {
			return nil
		}
		return refusal.New(pb.Code_RECEIPT_REQUIRED, "%s", op.TakenKey)
	}

	receipt, err := receipts.OpenAny(op.Link.Owner, t.tx.State.ReceiptSecret, op.Receipt)
	if granted, ok := receipts.LeaseOf(receipt, pos); err != nil ||
		!ok ||
		granted != lease ||
		receipt.Space != s.row.Id {
		return refusal.New(pb.Code_INVALID_RECEIPT, "it did not come with %s", op.TakenKey)
	}
	return nil
}

// bindGenerated binds a key from the leader's buffer. It refuses one that is not, or no longer,
// part of the lease that the leader named, and one that was excluded since.
func (t *Tables) bindGenerated(space string, key *pb.GeneratedKey) *pb.Result {
	s, refused := t.lengthFor(space, key.GetKey())
	if refused != nil {
		return refused
	}
	if !s.hasKeyAt(key.GetPosition(), key.GetKey()) || t.folding.Canonical(key.GetKey()) != key.GetKey() {
		return refusal.New(pb.Code_INVALID, "%q is not the key at position %d of %q", key.GetKey(), key.GetPosition(), s.row.Name)
	}

	row := t.usedAt(s, key.GetPosition())
	if row == nil || row.Lease != key.GetLease() || row.Purpose != pb.Purpose_LEASE ||
		t.isBound(s, key.GetPosition(), key.GetKey()) || t.exclusionAt(s, key.GetPosition()) != schema.NotExcluded {
		return refusal.New(pb.Code_GENERATED_KEY_BOUND, "%s", key.GetKey())
	}

	t.bind(s, key.GetPosition(), key.GetKey())
	return nil
}

// hasKeyAt reports whether key is the key at a position, in exactly this spelling.
func (s *space) hasKeyAt(pos uint64, key string) bool {
	var buf [64]byte
	return pos < s.perm.Size() && string(s.perm.AppendKey(buf[:0], pos)) == key
}

// All domains share the key tables. A leased key gets one link, in one domain. An alias takes
// its position out of circulation for all of them, but other domains can still have the same
// alias.

// markBound records that a key has a link outside the default domain. The title of the mark
// names that domain.
func (t *Tables) markBound(domain, key string) {
	mark := &pb.Link{DeletedAt: 1}
	if t.tx.Uses(cmdset.MarkedDomains) {
		mark.Title = domain
	}
	t.tx.Put(store.Links, []byte(schema.BoundMark+key), mark)
	t.hasBoundMarks = true
}

// hadLink reports whether a key has or had a link in the default domain, or was passed to
// markBound.
func (t *Tables) hadLink(key []byte) bool {
	return t.tx.Batch.Has(store.Links, key) ||
		t.hasBoundMarks && t.tx.Batch.Has(store.Links, append([]byte(schema.BoundMark), key...))
}

// usedAt returns the used_keys row of a position, or nil. It caches the last row, because
// consecutive links usually get their keys from the same lease.
func (t *Tables) usedAt(s *space, pos uint64) *pb.Used {
	if t.lastLease.space != s || !t.lastLease.run.Contains(pos) {
		run, row, ok := t.used(s).Find(pos)
		if !ok {
			return nil
		}
		t.lastLease = leaseRow{s, run, row}
	}
	return t.lastLease.row
}
