package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// BeginTallies gives a tally to each key space that has none. It runs at the upgrade to version 13.
func (t *Tables) BeginTallies() {
	for _, s := range t.spaces {
		if s.first == s && s.row.Tally == nil {
			s.row.Tally = tally.Begin(rowsOf(t.lengths[s.row.Name]), t.tx.State.Clock)
			s.dirty = true
		}
	}
}

// beginNewTallies is BeginTallies for key spaces that were just created.
func (t *Tables) beginNewTallies() {
	if t.tx.Uses(cmdset.Tallies) {
		t.BeginTallies()
	}
}

// tally returns the tally of the key space, for a change. Before version 13, the change is
// discarded.
func (s *space) tally() *pb.Tally {
	if s.first.row.Tally == nil {
		return &pb.Tally{}
	}
	s.first.dirty = true
	return s.first.row.Tally
}

// sample keeps the trend of a key space up to date. Call it before a command consumes positions.
func (t *Tables) sample(s *space) {
	if tally.IsSampleDue(s.first.row.Tally, t.tx.State.Clock) {
		tally.Sample(s.tally(), rowsOf(t.lengths[s.row.Name]), t.tx.State.Clock)
	}
}

// countBurned counts free positions that have been burned.
func (t *Tables) countBurned(s *space, run keyspace.Run) {
	s.row.Used += run.Len()
	s.tally().Burned += run.Len()
	s.leaveExclusions(t.countExcluded(s, run))
}

// countPassed counts the positions that a lease has passed over.
func (s *space) countPassed(excluded, blocked uint64) {
	s.tally().Excluded += excluded
	s.tally().Blocked += blocked
	s.leaveExclusions(excluded)
}

// leaveExclusions records that n excluded positions are no longer free.
func (s *space) leaveExclusions(n uint64) {
	if n > 0 {
		counts := s.tally().Exclusions[s.nth]
		counts.Ahead -= min(n, counts.Ahead)
	}
}

// countFreed counts used positions that have become unused. Some may have been excluded meanwhile.
func (t *Tables) countFreed(s *space, run keyspace.Run) {
	s.row.Used -= run.Len()
	s.row.Unused += run.Len()
	s.dirty = true
	if n := t.countExcluded(s, run); n > 0 {
		tally.AddExclusions(s.tally(), s.nth, 0, n)
	}
}
