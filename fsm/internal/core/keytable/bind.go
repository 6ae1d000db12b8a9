package keytable

import (
	"bytes"
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// To bind a key is to create a link under it. A position is the number of a key. A tier is the keys of one
// length in a key space. To burn a key is to mark it as used for good.

// Assign returns the key under which the caller must create a new link, or a refusal.
//
// There are three cases:
//
//   - The user chose the link's name (an alias). Assign reserves that name, so that kgs never issues it as a key.
//   - The command contains a key that kgs issued. Assign checks that a leader really reserved that key, and that
//     the key never had a link.
//   - An admin restores a link under its old key. See reclaim.
func (t *Tables) Assign(op *pb.CreateLink) (key string, refused *pb.Result) {
	switch {
	case op.Alias == "":
		return t.assignLeased(op)
	case op.History.GetRestore():
		return t.reclaim(op)
	}
	return t.assignAlias(op)
}

// assignAlias is Assign for an alias.
func (t *Tables) assignAlias(op *pb.CreateLink) (key string, refused *pb.Result) {
	key = t.folding.Canonical(op.Alias)
	refused = t.claimAlias(op.Domain, op.Alias, key)

	// If the alias is a key of a case-insensitive key space, write a marker row that lets other domains use the
	// same name later. For example, a.example gets a link "SALE24", and b.example then asks for that name too.
	// canShareAlias allows the second link only if it can find the first. Outside the default domain, it can find a
	// link only by its marker.
	if refused == nil && t.folding.Has(key) {
		t.recordOutsideDefault(op.Domain, key)
	}
	return key, refused
}

// assignLeased is Assign for a taken or a generated key.
func (t *Tables) assignLeased(op *pb.CreateLink) (key string, refused *pb.Result) {
	if refused := t.refuseLinks(op.Keyspace); refused != nil {
		return "", refused
	}

	switch {
	case t.tx.BehindGap && (op.TakenKey != "" || op.Generated != nil):
		key = t.folding.Canonical(cmp.Or(op.TakenKey, op.Generated.GetKey()))
		refused = t.bindBehindGap(op, key)
	case op.TakenKey != "":
		key = t.folding.Canonical(op.TakenKey)
		refused = t.bindTaken(op, key)
	default:
		key = op.Generated.GetKey()
		refused = t.refuseGenerated(op)
		if refused == nil {
			refused = t.bindGenerated(op.Keyspace, op.Generated)
		}
	}

	if refused == nil {
		t.recordOutsideDefault(op.Domain, key)
	}
	return key, refused
}

// recordOutsideDefault is called for a new link under key. If the link is not in the default domain, it
// writes a marker row that says "this key has a link". The check for an existing link reads only the default
// domain and these markers. Without the marker, the key would look free and could get a second link.
func (t *Tables) recordOutsideDefault(domain, key string) {
	if schema.LinkID(domain, key) != key {
		t.bound.putDomainRow(domain, key)
	}
}

// refuseGenerated refuses a link that needs a generated key if its key space issues no keys, or if the
// leader has sent no key.
func (t *Tables) refuseGenerated(op *pb.CreateLink) *pb.Result {
	if refused := t.refuseIssuing(op.Keyspace); refused != nil {
		return refused
	}

	// The leader sends no key if it expects a link with this URL to exist, or the key space to
	// issue no keys. Neither is so, and this refusal makes the leader retry with a key.
	if op.Generated == nil && (op.FindIfExists || t.tx.Uses(cmdset.Retirement)) {
		return refusal.New(pb.Code_GENERATED_KEY_BOUND, "none was given")
	}
	return nil
}

// RefuseUnlessLinkable returns a refusal unless name is "" or the name of a key space from which
// new links can get their keys.
func (t *Tables) RefuseUnlessLinkable(name string) *pb.Result {
	return cmp.Or(t.RefuseUnknown(name), t.refuseLinks(name), t.refuseRetired(name))
}

// IsLinkable reports whether key has the form of the keys of a key space whose keys can get links.
func (t *Tables) IsLinkable(name, key string) bool {
	tier, refused := t.tierFor(name, key)
	return refused == nil && t.refuseLinks(name) == nil && tier.perm.Fault(key) == ""
}

// refuseLinks returns a refusal if the key space is redeemable or standalone, because such keys
// never get links. It returns nil for an unknown name, which bindTaken and bindGenerated refuse.
func (t *Tables) refuseLinks(name string) *pb.Result {
	if refused := t.refuseRedeemable(name); refused != nil {
		return refused
	}

	tiers := t.byName[cmp.Or(name, spacerow.Default)]
	if tiers != nil && tiers[0].row.Standalone {
		return refusal.New(pb.Code_STANDALONE, "%q", tiers[0].row.Name)
	}
	return nil
}

// bindTaken binds a key that the caller took before. It refuses one that cannot have been
// issued to the caller.
func (t *Tables) bindTaken(op *pb.CreateLink, key string) *pb.Result {
	tier, refused := t.tierFor(op.Keyspace, key)
	if refused != nil {
		return refused
	}
	pos, ok := tier.perm.Position(key)
	if !ok && tier.perm.IsUnnumbered(key) {
		return refusal.New(pb.Code_KEY_NOT_TAKEN, "%s", key)
	}
	if !ok {
		return tier.refuseNotInTier(pb.Code_NOT_IN_KEYSPACE, key)
	}

	// A lease also moves the excluded keys that it passes over to used_keys. So such a key looks leased, and
	// only excluded_keys shows that nobody received it.
	lease, ok := tier.issuingLease(pos, op.BufferedTo)
	isProved := !ok && t.provesBurned(op, tier, pos)
	if !ok && !isProved || tier.exclusionAt(pos) == schema.NeverIssued {
		return refusal.New(pb.Code_KEY_NOT_TAKEN, "%s", key)
	}
	if !isProved {
		if refused := t.checkReceipt(op, tier, pos, lease); refused != nil {
			return refused
		}
	}
	if t.bound.isBound(tier, pos, key) {
		return refusal.New(pb.Code_KEY_BOUND, "%s", key)
	}

	t.recordLink(tier, pos, key)
	return nil
}

// refuseNotInTier returns a refusal with this error code that explains why key does not belong to the tier.
func (tr *tier) refuseNotInTier(code pb.Code, key string) *pb.Result {
	return refusal.New(code, "%s is not a key of %q: %s", key, tr.row.Name, tr.perm.Fault(key))
}

// issuingLease returns the row of the lease (a leader's reservation of keys) that contains the key with number pos.
// ok is false if no client can have received that key, so the client that presents the key has guessed it.
//
// A leased key waits in the leader's buffer until it is handed out. So before the leader proposes a link, it checks
// that the key has left the buffer. But a key also passes that check if the buffer does not know its lease yet. To
// catch such keys, the leader sends bufferedTo, the log index of the last lease that the buffer knew. For example,
// if entries 50 and 60 lease keys and bufferedTo is 50, ok is false for the keys of entry 60.
func (tr *tier) issuingLease(pos, bufferedTo uint64) (lease *pb.Used, ok bool) {
	_, row, ok := tr.used().Find(pos)
	if !ok {
		return nil, false
	}

	// A restore burns leased positions too, but their holders may still bind the keys. The restore also
	// empties all buffers, so such a key cannot be in a buffer.
	if row.Purpose == schema.PurposeBurned {
		row, ok = tr.leaseBeforeRestore(pos)
		return row, ok && row.Purpose == pb.Purpose_LEASE
	}

	// If the lease reached the buffer only after the leader's check, the caller must have guessed the key. A
	// direct lease never enters the buffer.
	bufferedAfterCheck := !row.Direct && row.Term == tr.tx.Term && row.Index > bufferedTo
	return row, row.Purpose == pb.Purpose_LEASE && !bufferedAfterCheck
}

// leaseBeforeRestore returns the row of used_keys that a burned position had before a restore,
// if the restore has saved it in the table held_keys.
func (tr *tier) leaseBeforeRestore(pos uint64) (*pb.Used, bool) {
	prefix := schema.SpaceKey(tr.row.Id)
	key := schema.PositionKey(tr.row.Id, pos)
	run, row, ok := schema.UsedRow(tr.tx.Batch.Floor(store.HeldKeys, prefix, key))
	return row, ok && run.Contains(pos)
}

// checkReceipt verifies the receipt with which a caller proves that it was given a key, and did not guess it.
// A missing receipt is accepted unless the key space requires one from this caller. lease is nil behind a gap.
func (t *Tables) checkReceipt(op *pb.CreateLink, tier *tier, pos uint64, lease *pb.Used) *pb.Result {
	if len(op.Receipt) == 0 {
		settings := lastOf(t.byName[tier.row.Name]).row
		if settings.RequireReceipt || settings.WritersNeedReceipt && op.ByWriter {
			return refusal.New(pb.Code_RECEIPT_REQUIRED, "%s", op.TakenKey)
		}
		return nil
	}

	if !t.provesKey(op, tier, pos, lease) {
		return refusal.New(pb.Code_INVALID_RECEIPT, "it did not come with %s", op.TakenKey)
	}
	return nil
}

// provesKey reports whether op's receipt proves that the caller was given the key numbered pos. A receipt is a
// signed list of keys, which a caller gets together with the keys.
//
// The receipt also names the lease (the reservation) from which each key came, and that must be the key's current
// lease. For example, if Ann gives a key back and a later lease gives the key to Bob, Ann's receipt no longer
// works.
func (t *Tables) provesKey(op *pb.CreateLink, tier *tier, pos uint64, lease *pb.Used) bool {
	state := t.tx.State
	receipt, secret := receipts.OpenWithAny(op.Link.Owner, state.ReceiptSecret, state.EarlierReceiptSecrets, op.Receipt)
	leaseInReceipt, listed := receipts.LeaseOf(receipt, pos)

	switch {
	case secret == nil || !listed:
		return false
	case t.tx.BehindGap:
		return true // the ids of leases and tiers may have shifted
	case receipt.Space != tier.row.Id:
		return false
	case bytes.Equal(secret, state.ReceiptSecret):
		return leaseInReceipt == lease.Lease
	}
	return receipts.NamesLastHolder(receipt, receipts.Find(state.EarlierReceiptSecrets, secret), pos, lease.Lease)
}

// provesBurned reports whether a caller may create a link under the burned key numbered pos.
//
// After a loss of writes, kgs burns all keys that may have been issued. A caller who really received one of them
// should still be able to use it. So provesBurned accepts the key if the caller's receipt (op.Receipt) proves
// that the caller received the key before the loss. That harms nobody else, because kgs never issues a burned key
// again.
//
// But the caller may have given the key back before the loss, and somebody else may have received the key since. So
// provesBurned rejects the receipt if the surviving state shows that the key may have changed hands.
// [receipts.NamesLastHolder] has the rule, with examples.
func (t *Tables) provesBurned(op *pb.CreateLink, tier *tier, pos uint64) bool {
	state := t.tx.State
	row := tier.holderAt(pos)
	if row.GetPurpose() != schema.PurposeBurned {
		return false
	}

	receipt, secret := receipts.OpenWithAny(op.Link.Owner, state.ReceiptSecret, state.EarlierReceiptSecrets, op.Receipt)
	return secret != nil && receipt.Space == tier.row.Id &&
		receipts.NamesLastHolder(receipt, receipts.Find(state.EarlierReceiptSecrets, secret), pos, row.Lease)
}

// bindGenerated binds a key that the leader took from its buffer. It refuses the key if the key is not part
// of the lease that the leader named, has had a link, or is excluded.
func (t *Tables) bindGenerated(space string, generated *pb.GeneratedKey) *pb.Result {
	key, pos := generated.GetKey(), generated.GetPosition()
	tier, refused := t.tierFor(space, key)
	if refused != nil {
		return refused
	}
	if !tier.hasKeyAt(pos, key) || t.folding.Canonical(key) != key {
		return refusal.New(pb.Code_INVALID,
			"%q is not the key at position %d of %q", key, pos, tier.row.Name)
	}

	available := isLeasedAs(tier.usedAt(pos), generated.GetLease()) &&
		!t.bound.isBound(tier, pos, key) &&
		tier.exclusionAt(pos) == schema.NotExcluded
	if !available {
		return refusal.New(pb.Code_GENERATED_KEY_BOUND, "%s", key)
	}

	t.recordLink(tier, pos, key)
	return nil
}

// hasKeyAt reports whether key is the key at a position, in exactly this spelling.
func (tr *tier) hasKeyAt(pos uint64, key string) bool {
	var buf [64]byte
	return pos < tr.perm.Size() && string(tr.perm.AppendKey(buf[:0], pos)) == key
}

// recordLink notes in memory that key now has a link. It writes nothing to the store. Every new link needs this
// note, because isBound trusts the notes instead of reading the store. pos is the key's position in the given
// tier.
//
// A key normally belongs to only one key space. But the key spaces that a cluster starts with may overlap,
// because [Tables.Init] does not check them. So recordLink also notes the link in the other key spaces that
// contain the key.
func (t *Tables) recordLink(tier *tier, pos uint64, key string) {
	t.bound.markPosition(tier, pos)

	for _, i := range t.index.Candidates(key) {
		other := t.all[i]
		if other == tier || other.row.Standalone {
			continue
		}
		if otherPos, ok := other.perm.Position(key); ok {
			t.bound.markPosition(other, otherPos)
		}
	}
}
