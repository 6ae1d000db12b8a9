package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A tier is the keys of one length in a key space. To burn a key is to mark it as used for good.

// BeginTallies gives a tally to each key space that has none. A tally counts what has become of the
// used positions. BeginTallies runs at the upgrade to cmdset.Tallies, and for each later key space.
func (t *Tables) BeginTallies() {
	for _, tier := range t.all {
		if tier.first == tier && tier.row.Tally == nil {
			rows := rowsOf(t.byName[tier.row.Name])
			tier.row.Tally = tally.Begin(rows, t.tx.State.Clock)
			tier.dirty = true
		}
	}
}

// beginNewTallies gives a tally to the key spaces that were just created, if the cluster's
// command set has tallies.
func (t *Tables) beginNewTallies() {
	if t.tx.Uses(cmdset.Tallies) {
		t.BeginTallies()
	}
}

// tally returns the counts of the whole key space (package tally), for the caller to change. Before command
// set 13 there are no counts, and the change is discarded.
func (tr *tier) tally() *pb.Tally {
	if tr.first.row.Tally == nil {
		return &pb.Tally{}
	}
	tr.first.dirty = true
	return tr.first.row.Tally
}

// sampleTrend records how many keys the key space has consumed, if a sample is due. The samples
// give the rate of consumption. Call it before a command consumes positions.
func (t *Tables) sampleTrend(tier *tier) {
	now := t.tx.State.Clock
	if tally.IsSampleDue(tier.first.row.Tally, now) {
		tally.Sample(tier.tally(), rowsOf(t.byName[tier.row.Name]), now)
	}
}

// countHandedOut subtracts the keys that the leader has handed out from the count of keys in its
// buffer. tr must be the first tier, whose row has the counts for the whole key space.
func (tr *tier) countHandedOut(handedOut uint64) {
	tr.countEarlierBufferAsLost()
	tr.tally().HandedOut += handedOut
	tr.row.Buffered -= min(handedOut, tr.row.Buffered)
}

// countEarlierBufferAsLost updates the statistics after a change of leader (a new raft term). For example, if
// the previous leader still had 7,000 keys in memory, Lost rises by 7,000 and Buffered restarts at 0.
//
// tr must be the key space's first tier (its shortest keys), whose row has these statistics for all key lengths.
func (tr *tier) countEarlierBufferAsLost() {
	// The callers go on to change the counts, so the row must be written even if the term is the same.
	tr.dirty = true
	if tr.row.BufferTerm == tr.tx.Term {
		return
	}

	tr.row.Lost += tr.row.Buffered
	tr.row.Buffered = 0
	tr.row.BufferTerm = tr.tx.Term
	tr.tally().HandedOut = 0
}

// countRegained corrects the count of lost keys after a deposed leader has accounted for its
// buffer: it has freed some keys, and had handed out others. tr must be the first tier.
func (tr *tier) countRegained(freed, handedOut uint64) {
	// Lost must include the deposed leader's buffer before keys are subtracted from it. It does not
	// yet if this is the key space's first release in the new term, and no lease came before it.
	tr.countEarlierBufferAsLost()

	// A retry frees nothing, and its handedOut has been counted already.
	if freed == 0 {
		return
	}

	// The inner min keeps the sum from overflowing.
	regained := min(freed+min(handedOut, tr.row.Lost), tr.row.Lost)
	tr.row.Lost -= regained
	tr.row.Regained += regained
}

// countBurned counts free positions that have been burned.
func (tr *tier) countBurned(run keyspace.Run) {
	tr.row.Used += run.Len()
	tr.tally().Burned += run.Len()
	tr.countExcludedAsUsed(tr.countExcluded(run))
}

// countPassed counts the positions that a lease has passed over.
func (tr *tier) countPassed(excluded, blocked uint64) {
	tr.tally().Excluded += excluded
	tr.tally().Blocked += blocked
	tr.countExcludedAsUsed(excluded)
}

// countExcludedAsUsed records that n excluded positions have moved to used_keys, so that they no
// longer lie ahead of the leases.
func (tr *tier) countExcludedAsUsed(n uint64) {
	if n > 0 {
		counts := tr.tally().Exclusions[tr.nth]
		counts.Ahead -= min(n, counts.Ahead)
	}
}

// countFreed counts used positions that have become unused. It also counts the excluded ones among
// them, because a lease will have to pass over them again.
func (tr *tier) countFreed(run keyspace.Run) {
	tr.row.Used -= run.Len()
	tr.row.Unused += run.Len()
	tr.dirty = true

	excluded := tr.countExcluded(run)
	if excluded > 0 {
		const newRows = 0 // their rows in excluded_keys are counted already
		tally.AddExclusions(tr.tally(), tr.nth, newRows, excluded)
	}
}
