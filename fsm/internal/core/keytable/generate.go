package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// maxGenerateRuns limits the rows that one Generate is expected to write. Each claimed alias
// among its positions splits a run of unused_keys.
const maxGenerateRuns = 1024

// GenerateAhead returns how many positions to generate when a key space of this size runs low.
// A small key space generates only a hundredth at a time, because a restore burns what was
// generated.
func GenerateAhead(size uint64) uint64 { return min(10_000_000, size/100) }

// Generate moves positions from above the high-water mark to unused_keys. It first frees returned
// keys whose quarantine is over, and continues the search for existing aliases. It may succeed with
// no positions if more of that work remains.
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

// generateUpTo raises the high-water mark to at least mark, and returns the number of new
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
