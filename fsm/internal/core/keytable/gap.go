package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file handles the log entries that follow a gap: a place in a damaged log where entries are unreadable.
// A repair skips the unreadable entries, and applies the later ones again, with the flag pb.Entry.BehindGap.
// The repair ends with a recovery, which discards all keys that may have been issued.
//
// The difficulty is that skipping an entry changes the meaning of later ones. A lease (a reservation of keys)
// says only how many keys it wants, and gets the next keys and the next id. For example, lease 7 originally
// got the keys numbered 0 to 99, and lease 8 got 100 to 199. If the entry of lease 7 is unreadable, the
// second lease now gets the id 7 and the keys 0 to 99.
//
// So after a gap, commands work differently:
//
//   - A lease still marks keys as used, so that the final recovery discards enough keys. But these may not be the
//     keys that the lease got originally, so no caller may receive them. No batch of voucher codes is recorded, and
//     the recovery deletes the answer that is stored for retries.
//   - A lease generates more keys if too few are ready, and succeeds even if its key space is retired (closed to
//     new leases).
//   - A command that creates a link or gives keys back is applied even if its keys now belong to a lease with a
//     different id.
//
// Two kinds of entries must never be skipped, because a repair cannot make up for them: an entry that creates a
// key space, and an entry that forbids all keys below some number (a floor). So the state machine starts to flush
// its state to disk right after such an entry. Once that flush is complete, a repair does not need the entry.
//
// Test: TestP1_EntriesBehindAGap in package fsm.

// generateBehindGap makes sure that op, a command that reserves count keys, finds enough keys during the repair
// of a damaged log. The function generates the missing keys, that is, adds them to the table unused_keys. If all
// keys of the current length are used, the function tries to add longer keys. It returns the key space's tiers,
// one for each key length.
//
// A repair applies the log a second time, and skips unreadable entries. If a skipped entry had generated
// keys, op could now fail for lack of keys, although it succeeded the first time. The keys that callers got
// from op would then look free, and could be issued twice.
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
		if refused := t.checkReceipt(op, tier, pos, nil); refused != nil {
			return refused
		}
	}

	if t.bound.isBound(tier, pos, key) {
		return refusal.New(pb.Code_KEY_BOUND, "%s", key)
	}
	if !tier.claimIssued(op, pos) && !t.provesBurned(op, tier, pos) {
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
