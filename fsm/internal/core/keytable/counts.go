package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// BeginTallies gives a tally to each key space that has none. A tally counts what has become of the
// used positions. BeginTallies runs at the upgrade to cmdset.Tallies, and for each later key space.
func (t *Tables) BeginTallies() {
	for _, length := range t.all {
		if length.first == length && length.row.Tally == nil {
			rows := rowsOf(t.byName[length.row.Name])
			length.row.Tally = tally.Begin(rows, t.tx.State.Clock)
			length.dirty = true
		}
	}
}

// beginNewTallies gives a tally to the key spaces that were just created, if the cluster's
// version has tallies.
func (t *Tables) beginNewTallies() {
	if t.tx.Uses(cmdset.Tallies) {
		t.BeginTallies()
	}
}

// tally returns the counts of the whole key space (package tally), for the caller to change.
// Before version 13 there are none, and the change is discarded.
func (l *lengthState) tally() *pb.Tally {
	if l.first.row.Tally == nil {
		return &pb.Tally{}
	}
	l.first.dirty = true
	return l.first.row.Tally
}

// sampleTrend records how many keys the key space has consumed, if a sample is due. The samples
// give the rate of consumption. Call it before a command consumes positions.
func (t *Tables) sampleTrend(length *lengthState) {
	now := t.tx.State.Clock
	if tally.IsSampleDue(length.first.row.Tally, now) {
		tally.Sample(length.tally(), rowsOf(t.byName[length.row.Name]), now)
	}
}

// countHandedOut subtracts the keys that the leader has handed out from the count of keys in its
// buffer. l must be the first length, whose row has the counts for the whole key space.
func (l *lengthState) countHandedOut(handedOut uint64) {
	l.countEarlierBufferAsLost()
	l.tally().HandedOut += handedOut
	l.row.Buffered -= min(handedOut, l.row.Buffered)
}

// countEarlierBufferAsLost starts the count of a new leader's buffer, if the term has changed.
// The keys that the previous leader had in its buffer count as lost. l must be the first length.
// It marks the row dirty in any case, because its callers go on to change the counts.
func (l *lengthState) countEarlierBufferAsLost() {
	l.dirty = true
	if l.row.BufferTerm == l.tx.Term {
		return
	}

	l.row.Lost += l.row.Buffered
	l.row.Buffered = 0
	l.row.BufferTerm = l.tx.Term
	l.tally().HandedOut = 0
}

// countRegained corrects the count of lost keys after a deposed leader has accounted for its
// buffer: it has freed some keys, and had handed out others. l must be the first length.
func (l *lengthState) countRegained(freed, handedOut uint64) {
	// Lost must include the deposed leader's buffer before keys are subtracted from it. It does not
	// yet if this is the key space's first release in the new term, and no lease came before it.
	l.countEarlierBufferAsLost()

	// A retry frees nothing, and its handedOut has been counted already.
	if freed == 0 {
		return
	}

	// The inner min keeps the sum from overflowing.
	regained := min(freed+min(handedOut, l.row.Lost), l.row.Lost)
	l.row.Lost -= regained
	l.row.Regained += regained
}

// countBurned counts free positions that have been burned.
func (l *lengthState) countBurned(run keyspace.Run) {
	l.row.Used += run.Len()
	l.tally().Burned += run.Len()
	l.countExcludedAsUsed(l.countExcluded(run))
}

// countPassed counts the positions that a lease has passed over.
func (l *lengthState) countPassed(excluded, blocked uint64) {
	l.tally().Excluded += excluded
	l.tally().Blocked += blocked
	l.countExcludedAsUsed(excluded)
}

// countExcludedAsUsed records that n excluded positions have moved to used_keys, so that they no
// longer lie ahead of the leases.
func (l *lengthState) countExcludedAsUsed(n uint64) {
	if n > 0 {
		counts := l.tally().Exclusions[l.nth]
		counts.Ahead -= min(n, counts.Ahead)
	}
}

// countFreed counts used positions that have become unused. It also counts the excluded ones among
// them, because a lease will have to pass over them again.
func (l *lengthState) countFreed(run keyspace.Run) {
	l.row.Used -= run.Len()
	l.row.Unused += run.Len()
	l.dirty = true

	excluded := l.countExcluded(run)
	if excluded > 0 {
		const newRows = 0 // their rows in excluded_keys are counted already
		tally.AddExclusions(l.tally(), l.nth, newRows, excluded)
	}
}
