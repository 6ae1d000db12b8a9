package keytable

import (
	"cmp"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Leases take the lowest unused positions at or above a cursor. Each lease carries a random
// number that the leader drew for its term. A new number moves the cursor by a distance that
// package jump derives from it. Without jumps, the cursor stays at 0.
//
// The positions that a jump passes stay in unused_keys. The table skipped_keys lists those that
// were never leased. They are the only unused positions that a restore does not burn.

// maxJumpRuns limits the runs that a jump reads, because it delays all writes. Each returned
// key can add a run.
const maxJumpRuns = 4096

// GenerateAhead returns how many positions to generate when a key space of this size runs low.
// A small key space generates only a hundredth at a time, because a restore burns what was
// generated.
func GenerateAhead(size uint64) uint64 { return min(10_000_000, size/100) }

// jump moves the cursor, unless it has already been moved for this random number.
func (t *Tables) jump(s *space, random uint64) {
	row := s.row
	if random == 0 {
		return
	}
	if row.JumpTerm = t.tx.Term; random == row.Jump {
		return
	}
	if row.Jump == 0 {
		row.Reached = row.LeasedTo
	}

	size, distance := s.perm.Size(), jump.Distance
	if !t.tx.Uses(cmdset.WideJumps) {
		distance = jump.ShortDistance
	}

	to := t.ring(s).Land(row.Reached, distance(random, size, size-row.HighWaterMark, spacerow.ClaimedAhead(row)))
	if to > row.LeasedTo {
		t.generateUpTo(s, to)
		run := keyspace.Run{From: row.LeasedTo, To: to}
		t.expect(t.skipped(s).Add(run), s, run, "skipped before")
		row.Skipped += run.Len()
		row.LeasedTo = to
	}

	row.Jump = random
	row.Cursor = to
	row.Reached = to
}

// ring returns the positions at which a jump can land. Version 7 of the command set excludes
// positions that were ever leased, so there each released buffer moves the ring up.
func (t *Tables) ring(s *space) jump.Ring {
	if !t.tx.Uses(cmdset.JumpsAmongUnused) {
		return jump.Ring{Size: s.perm.Size(), Frontier: s.row.LeasedTo, Free: s.row.Skipped, Runs: t.skipped(s).From}
	}
	return jump.Ring{
		Size:     s.perm.Size(),
		Frontier: s.row.HighWaterMark,
		Free:     s.row.Unused,
		Runs:     t.unused(s).From,
		MaxRuns:  maxJumpRuns,
	}
}

// rewind makes the next jump count from the start of a released buffer, not from its end.
// Otherwise the jump could land in that buffer, whose keys may have been issued before a
// rollback.
func (t *Tables) rewind(s *space, returned keyspace.Run) {
	if t.tx.Uses(cmdset.JumpsAmongUnused) && returned.From >= s.row.Cursor {
		s.row.Reached = min(s.row.Reached, returned.From)
	}
}

// takeUnused removes up to count positions from unused_keys, which must have that many. It
// returns them in ascending order, and separately those that a jump had skipped.
//
// If too few lie above the cursor, it generates more. The leader would not, because it counts
// skipped positions as unused. At the end of the length, the cursor wraps around to 0.
func (t *Tables) takeUnused(s *space, count uint64) (runs, skipped []keyspace.Run) {
	row := s.row
	take := func() (short bool) {
		taken := t.unused(s).TakeIn(keyspace.Run{From: row.Cursor, To: math.MaxUint64}, count, MaxLeaseRuns-len(runs))
		if len(taken) > 0 {
			skipped = append(skipped, t.advancePast(s, keyspace.Run{From: taken[0].From, To: taken[len(taken)-1].To})...)
		}
		runs, count = append(runs, taken...), count-schema.CountPositions(taken)
		return count > 0 && len(runs) < MaxLeaseRuns && row.Cursor > 0
	}
	if !take() {
		return runs, skipped
	}

	t.generateSome(s, max(count, GenerateAhead(s.perm.Size())))
	if take() && (row.HighWaterMark == s.perm.Size() || len(runs) == 0) {
		row.Cursor, row.Reached = 0, 0
		take()
	}
	return joinRuns(runs), skipped
}

// advancePast records that a lease has taken all unused positions in a run. It returns those
// that a jump had skipped.
func (t *Tables) advancePast(s *space, run keyspace.Run) (skipped []keyspace.Run) {
	if s.row.Jump != 0 {
		s.row.Reached = max(s.row.Reached, run.To)
	}
	return t.unskip(s, run)
}

// unskip removes the positions of a run from skipped_keys, and returns those that were there.
func (t *Tables) unskip(s *space, run keyspace.Run) []keyspace.Run {
	if s.row.Skipped == 0 || run.From >= s.row.LeasedTo {
		return nil
	}
	removed := t.skipped(s).TakeIn(run, math.MaxUint64, math.MaxInt)
	s.row.Skipped -= schema.CountPositions(removed)
	return removed
}

// joinRuns sorts disjoint runs and merges those that touch.
func joinRuns(runs []keyspace.Run) (joined []keyspace.Run) {
	slices.SortFunc(runs, func(a, b keyspace.Run) int { return cmp.Compare(a.From, b.From) })
	for _, run := range runs {
		joined = appendRun(joined, run)
	}
	return joined
}
