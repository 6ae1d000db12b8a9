package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A tier is the keys of one length in a key space. The high-water mark is the first position that is not
// generated yet.

// maxGenerateRuns limits the rows that one Generate is expected to write. Each claimed alias
// among its positions splits a run of unused_keys.
const maxGenerateRuns = 1024

// GenerateAhead returns how many keys to add to the table unused_keys when it runs low. size is the number of
// possible keys. The result is 1 % of size, but at most 10 million.
//
// A larger stock could waste keys. A restored backup cannot tell which keys were issued after it was taken, so
// a restore normally discards the keys in unused_keys.
func GenerateAhead(size uint64) uint64 { return min(10_000_000, size/100) }

// Generate refills unused_keys, the table from which leases take their keys. It adds up to op.Count new keys of
// the key space's current length.
//
// Before that, Generate advances two background jobs. While either is unfinished, Generate may succeed without
// adding a key:
//
//   - It frees keys that callers gave back, once their waiting period is over.
//   - After a restore, or for a new key length, it searches the existing links for names that are also valid
//     keys. It marks those keys as used, so that they are not issued. See prepareTier.
func (t *Tables) Generate(op *pb.Generate) *pb.Result {
	tier, refused := t.lastTier(op.Keyspace)
	if refused != nil {
		return refused
	}

	moreToFree := t.freeQuarantined(tier)
	if tier.isClaimingAliases() {
		t.prepareTier(tier)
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
