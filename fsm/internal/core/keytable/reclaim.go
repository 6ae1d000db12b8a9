package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// An alias is a name that a user chose for a link. To burn a key is to mark it as used for good.

// reclaim lets an admin restore a link under its old key, op.Alias. It returns the key, or a refusal. It
// accepts three kinds of keys:
//
//   - A key that is still available as an alias in this domain. reclaim reserves it like any other alias.
//   - The key of a deleted link in the same domain.
//   - A key that kgs may have issued but can never issue again, such as a key that was leased before the
//     cluster lost log entries (see IsSpent).
func (t *Tables) reclaim(op *pb.CreateLink) (key string, refused *pb.Result) {
	// A link that is older than a case-insensitive key space keeps its spelling.
	key = op.Alias
	if !t.hasLinkRow(op.Domain, key) {
		key = t.folding.Canonical(key)
	}

	if t.hasLinkRow(op.Domain, key) {
		if t.tx.Link(schema.LinkID(op.Domain, key)) != nil {
			return key, refuseTakenAlias(op.Domain, key)
		}
		return key, nil // the key has been bound since its first link
	}

	key, refused = t.assignAlias(op)
	if refused.GetCode() == pb.Code_ALIAS_TAKEN {
		refused = t.bindSpent(op, key)
	}
	return key, refused
}

// bindSpent binds a key that is in used_keys, and has had no link in the domain of op. It refuses
// the key unless it is spent.
func (t *Tables) bindSpent(op *pb.CreateLink, key string) *pb.Result {
	var tier *tier
	var pos uint64
	for _, i := range t.index.Candidates(key) {
		candidate := t.all[i]
		at, ok := candidate.perm.Position(key)
		if !ok || !spacerow.HasLinks(candidate.row) {
			continue
		}

		if row := candidate.holderAt(at); !IsSpent(t.tx.State, row) {
			return refuseRestore(op.Domain, key, whyNotSpent(row))
		}
		tier = candidate
		pos = at
	}

	if t.bound.hadLink([]byte(key)) && !t.mayShareSpent(op, key) {
		return refuseRestore(op.Domain, key, "has or had a link in another domain")
	}

	// Somebody may still hold the key, and must not bind it too.
	t.recordLink(tier, pos, key)
	t.recordOutsideDefault(op.Domain, key)
	return nil
}

// holderAt returns the record that says what the key numbered pos is used for, or nil if there is none. That is
// normally the key's row in the table used_keys.
//
// The exception is a key that was leased when the cluster restored a backup. The restore marks the key as burned in
// used_keys, although a client may still hold the key and create a link under it. So the restore may save the lease's
// row in the table held_keys. From cmdset.GuardedHeldKeys on, holderAt prefers that row.
func (tr *tier) holderAt(pos uint64) *pb.Used {
	row := tr.usedAt(pos)
	if row.GetPurpose() != schema.PurposeBurned || !tr.tx.Uses(cmdset.GuardedHeldKeys) {
		return row
	}

	if held, ok := tr.leaseBeforeRestore(pos); ok {
		return held
	}
	return row
}

// IsSpent reports whether the keys in a row of used_keys are spent: kgs may have issued them, but can never
// issue them again. An admin may restore a link under such a key. row may be nil.
//
// A key is spent if it is marked as used for good (burned), or if it was leased before the cluster last lost
// log entries. A key that was leased since is not spent, even years later, because its holder or a former
// leader can still give it back for reuse.
func IsSpent(state *pb.ClusterState, row *pb.Used) bool {
	switch {
	case row == nil:
		return false
	case row.Purpose == pb.Purpose_LEASE:
		// The key may belong to a link that the recovery lost, or to a caller who still holds the key. Only
		// the admin can know which.
		return row.Index <= lostlog.LastRecovery(state)
	}
	return row.Purpose == schema.PurposeBurned
}

// whyNotSpent describes a key that is neither free nor spent, given its row of used_keys or nil.
func whyNotSpent(row *pb.Used) string {
	switch {
	case row == nil:
		return "may have been issued, and is excluded"
	case row.Purpose == pb.Purpose_RETURNED:
		return "was returned, and is in quarantine"
	case row.Purpose == pb.Purpose_ALIAS:
		return "is an alias in another spelling"
	}
	return "is in a leader's buffer, or was taken and has no link in this domain"
}

// mayShareSpent reports whether a spent key that has had a link may get a second link in another domain. That
// is allowed only if both links have aliases that people chose.
func (t *Tables) mayShareSpent(op *pb.CreateLink, key string) bool {
	// Without a domain row, the other link is in the default domain.
	domainRow := &pb.Link{}
	t.tx.Get(store.Links, []byte(schema.DomainRowPrefix+key), domainRow)

	other := &pb.Link{}
	t.tx.Get(store.Links, []byte(schema.LinkID(domainRow.Title, key)), other)
	return !op.History.Generated && other.Alias && !other.WasGenerated
}

func refuseRestore(domain, key, why string) *pb.Result {
	return refusal.New(pb.Code_ALIAS_TAKEN, "%s %s", schema.LinkID(domain, key), why)
}
