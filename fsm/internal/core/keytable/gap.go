package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A gap is a place in a damaged log where a repair cannot read one or more entries. The repair skips those
// entries, flags all later entries with pb.Entry.BehindGap, and ends the log with a recovery.
//
// Invariant: an entry means the same keys only if all earlier entries were applied. The reason is that a
// Lease command contains only a count, not positions, and all leases take their ids from one counter. Suppose
// that lease 7 got the positions 0 to 99, and lease 8 got 100 to 199. If the entry of lease 7 is lost, the
// former lease 8 gets the id 7 and the positions 0 to 99.
//
// So behind a gap, the commands work differently:
//
//   - A lease only serves to count keys, so that the final recovery burns enough positions. The lease
//     therefore counts even if its key space is retired or lacks the keys. No caller gets the keys: the
//     recovery deletes the stored answer, and package codes records no batch.
//   - A new link or a release names its keys explicitly. So the command applies even if the keys now belong
//     to a lease with another id.
//
// Nothing can make up for a lost entry that created a key space or set a floor. So the state machine flushes
// its state after such entries.
//
// Test: TestP1_EntriesBehindAGap in package fsm.

// generateBehindGap generates keys, and adds tiers if necessary, until a lease of count keys can succeed. It
// returns the tiers of the key space.
//
// The lost entries may have generated the keys that the lease originally got. If the lease were now refused
// for lack of keys, the recovery would not burn the keys that it issued.
func (t *Tables) generateBehindGap(space string, op *pb.Lease, count uint64) []*tier {
	for t.tx.Err() == nil {
		last := lastOf(t.byName[space])
		hasEnough := tierToLease(t.byName[space], op, count).row.Unused >= count

		if last.isClaimingAliases() || !hasEnough && !last.isAllGenerated() {
			t.Generate(&pb.Generate{Keyspace: space, Count: count - min(count, last.row.Unused)})
			continue
		}
		if hasEnough {
			break
		}
		if _, refused := t.addNextTier(last); refused != nil {
			break
		}
	}
	return t.byName[space]
}

// bindBehindGap binds a taken or generated key without comparing lease ids.
func (t *Tables) bindBehindGap(op *pb.CreateLink, key string) *pb.Result {
	tier, refused := t.tierFor(op.Keyspace, key)
	if refused != nil {
		return refused
	}
	pos, ok := tier.perm.Position(key)
	if !ok || tier.exclusionAt(pos) == schema.NeverIssued {
		return refusal.New(pb.Code_KEY_NOT_TAKEN, "%s", key)
	}

	if op.TakenKey == "" && tier.exclusionAt(pos) != schema.NotExcluded {
		return refusal.New(pb.Code_GENERATED_KEY_BOUND, "%s", key) // the leader has retried with another key
	}
	if op.TakenKey != "" {
		if refused := t.checkReceipt(op, tier, pos, 0); refused != nil {
			return refused
		}
	}

	if t.bound.isBound(tier, pos, key) {
		return refusal.New(pb.Code_KEY_BOUND, "%s", key)
	}
	if !tier.claimIssued(op, pos) {
		return refusal.New(pb.Code_KEY_NOT_TAKEN, "%s", key)
	}

	t.recordLink(tier, pos, key)
	return nil
}

// claimIssued reports whether a caller may have received a position, in this log or in the lost
// entries. It burns such a position if no lease has it now.
func (tr *tier) claimIssued(op *pb.CreateLink, pos uint64) bool {
	if tr.usedAt(pos) != nil {
		_, ok := tr.issuingLease(pos, tr.tx.Index)
		return ok
	}

	// Unless the leader or a receipt vouches for the key, it may be a typo that was refused at the time.
	margin := burn.GrowingMargin().WithJumps(true).Of(tr.perm.Size())
	switch {
	case op.TakenKey == "" || len(op.Receipt) > 0:
		tr.generateUpTo(pos + 1) // the recovery must count from here
	case !op.LeaseLost || pos >= tr.row.HighWaterMark+margin:
		return false
	}

	tr.moveOneToUsed(pos, schema.PurposeBurned)
	tr.countBurned(runAt(pos))
	return true
}
