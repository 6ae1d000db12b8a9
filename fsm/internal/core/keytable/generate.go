package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// A tier is the keys of one length in a key space. The high-water mark is the first position that is not
// generated yet.

// maxGenerateRuns limits the rows that one Generate is expected to write. Each claimed alias
// among its positions splits a run of unused_keys.
const maxGenerateRuns = 1024

// GenerateAhead returns how many positions to add to unused_keys when that table runs low: 10 million, or 1 %
// of the tier's size if that is less. Adding more could waste keys, because restoring a backup marks the
// positions in unused_keys as used for good.
func GenerateAhead(size uint64) uint64 { return min(10_000_000, size/100) }

// Generate makes more keys available to leases: it adds up to op.Count new positions of the last tier to
// unused_keys.
//
// It first does a share of two background jobs. It frees keys that callers gave back and whose quarantine is
// over. And in a new or restored tier, it continues to reserve the keys that users have already chosen as
// names for links. While either job is unfinished, Generate may succeed with a Count of 0.
func (t *Tables) Generate(op *pb.Generate) *pb.Result {
	tier, refused := t.lastTier(op.Keyspace)
	if refused != nil {
		return refused
	}

	moreToFree := t.freeQuarantined(tier)
	if tier.isClaimingAliases() {
		tier.claimExistingAliases()
	}
	if tier.isClaimingAliases() {
		// The next Generate continues the search.
		return &pb.Result{}
	}

	if !tier.isAllGenerated() {
		return &pb.Result{Count: tier.generateSome(op.Count)}
	}
	if moreToFree && t.tx.Uses(cmdset.EntryBudgets) {
		// The key space is not exhausted, because the next Generate frees more returned keys.
		// Command sets before EntryBudgets refuse anyway.
		return &pb.Result{}
	}
	return refusal.New(pb.Code_KEYSPACE_EXHAUSTED,
		"all %d keys of %q are generated", tier.perm.Size(), tier.row.Name)
}

// generateSome generates up to count positions, within the limits of one command. It returns the
// number of new unused positions.
func (tr *tier) generateSome(count uint64) (added uint64) {
	ungenerated := tr.perm.Size() - tr.row.HighWaterMark

	// Each alias splits a run, and each run is a row to write. The permutation spreads the aliases
	// evenly, so the runs have similar lengths.
	expectedRunLen := min(ungenerated/(spacerow.ClaimedAhead(tr.row)+1)+1, MaxLease)

	count = min(count, ungenerated, MaxLease, maxGenerateRuns*expectedRunLen)
	return tr.generateUpTo(tr.row.HighWaterMark + count)
}

// generateUpTo raises the high-water mark to at least end, and returns the number of new
// unused positions. It leaves out those that aliases have claimed.
func (tr *tier) generateUpTo(end uint64) (added uint64) {
	run := keyspace.Run{From: tr.row.HighWaterMark, To: max(end, tr.row.HighWaterMark)}
	for _, unclaimed := range tr.used().Gaps(run) {
		isNew := tr.unused().Add(unclaimed)
		tr.expect(isNew, unclaimed, "generated before")
		added += unclaimed.Len()
	}

	tr.row.HighWaterMark = run.To
	tr.row.Unused += added
	tr.dirty = true
	return added
}
