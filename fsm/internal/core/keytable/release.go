package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// A position is the number of a key. A grant is a range of leased positions. A tier is the keys of one length
// in a key space.

// MaxLate is the maximum number of positions that one Release can free after the term of their
// lease: each position may need a lookup of its link.
const MaxLate = 8192

// Release gives back the keys in a leader's buffer: it moves positions that the leader leased but never
// handed out back to unused_keys. If a grant may not be freed, Release skips that grant and continues. The
// result lists the freed grants.
//
// op.HandedOut is the number of keys that the leader handed out since its last report, and only updates the
// counters. op.Unseal announces that the leader will start to hand out keys of a sealed key space (see
// updateSeal).
func (t *Tables) Release(op *pb.Release) *pb.Result {
	tiers, refused := t.tiersOf(op.Keyspace)
	if refused != nil {
		return refused
	}

	first := tiers[0]
	if op.Unseal {
		first.row.Seal = pb.Keyspace_UNSEALED
		first.dirty = true
	}

	// Only a deposed leader sets op.Term, to the term of its leases. Older command sets ignore it.
	if op.Term != 0 && t.tx.Uses(cmdset.LateRelease) {
		return t.releaseLate(tiers, op)
	}

	t.sampleTrend(first)

	// A leader may free only its own leases. It cannot know what an earlier leader has handed out.
	isOfThisTerm := func(row *pb.Used) bool { return row.Term == t.tx.Term }
	result := &pb.Result{}
	for _, grant := range op.Grants {
		tier := tierOfGrant(tiers, grant)
		if tier != nil && tier.freeGrant(grant, isOfThisTerm) {
			result.Count += grant.Count
			result.Grants = append(result.Grants, grant)
		}
	}

	first.countHandedOut(op.HandedOut)
	first.row.Buffered -= min(result.Count, first.row.Buffered)
	return result
}

// releaseLate is Release for a deposed leader that is still running, and gives its buffer back through the
// new leader. To be sure that nobody else has the keys, releaseLate frees a grant only if all of these hold:
//
//   - The rows of used_keys still have the grant's lease id and op.Term. A position that was freed and leased
//     again has a different lease id.
//   - None of the keys ever had a link. Somebody could have guessed a key and bound it.
//   - The lease is newer than the last recovery. Otherwise the log entries that the recovery lost may have
//     released the keys and issued them again.
func (t *Tables) releaseLate(tiers []*tier, op *pb.Release) *pb.Result {
	if op.Term >= t.tx.Term {
		return refusal.New(pb.Code_INVALID, "term %d is not over in term %d", op.Term, t.tx.Term)
	}

	lastRecovery := lostlog.LastRecovery(t.tx.State)
	isOfSender := func(row *pb.Used) bool { return row.Term == op.Term && row.Index > lastRecovery }

	result := &pb.Result{}
	budget := uint64(MaxLate)
	for _, grant := range op.Grants {
		tier := tierOfGrant(tiers, grant)
		if tier == nil || grant.Count > budget || !tier.containsGrant(grant) {
			continue
		}

		budget -= grant.Count
		if !t.bound.hasBoundKey(tier, grant) && tier.freeGrant(grant, isOfSender) {
			result.Count += grant.Count
			result.Grants = append(result.Grants, grant)
		}
	}

	// The deposed leader's buffer counts as lost, except for the freed and the handed-out keys.
	tiers[0].countRegained(result.Count, op.HandedOut)
	return result
}

// containsGrant reports whether all positions of a grant exist in the tier.
func (tr *tier) containsGrant(grant *pb.Grant) bool {
	size := tr.perm.Size()
	return grant.From < size && grant.Count <= size-grant.From
}

// freeGrant moves all positions of a grant from used_keys back to unused_keys, and returns true. It changes
// nothing and returns false if any position is not part of the grant's lease, or if mayFree rejects a row.
// Freed keys that the loser of a split brain has reported are burned at once.
func (tr *tier) freeGrant(grant *pb.Grant, mayFree func(*pb.Used) bool) bool {
	// A key below the floor may have been issued without this log knowing, so it stays used.
	if grant.From < tr.row.Floor {
		return false
	}

	// A direct lease serves one request. Its keys went to the caller, and were never in a buffer.
	run := keyspace.Run{From: grant.From, To: grant.From + grant.Count}
	removed := tr.used().Cut(run, func(row *pb.Used) bool {
		isOfGrant := isLeasedAs(row, grant.Lease) || tr.tx.BehindGap && row.Purpose == pb.Purpose_LEASE
		return isOfGrant && !row.Direct && mayFree(row)
	})
	if !removed {
		return false
	}

	added := tr.unused().Add(run)
	tr.expect(added, run, "leased, and unused too")
	tr.rewindJumpStart(run)
	tr.countFreed(run)
	tr.burnUnused(tr.reportedAmong(run)...)
	return true
}
