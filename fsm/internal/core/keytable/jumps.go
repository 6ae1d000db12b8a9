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

// Leases take the lowest unused positions from a cursor on. Each carries a random number that the leader drew
// for its term. When a length sees a new number, it moves its cursor by a distance that follows from it
// (package jump). The positions in between stay in unused_keys. The table skipped_keys lists those that were never
// leased: a restore spares only these. Without jumps the cursor stays at 0.

// maxJumpRuns limits the runs that a jump passes, because writes wait meanwhile. Clients make runs by returning keys.
const maxJumpRuns = 4096

// GenerateAhead returns how many positions to generate when a key space of this size has too few. For a small
// one it is a part of it, because a restore burns them.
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
	row.Jump, row.Cursor, row.Reached = random, to, to
}

// ring returns the positions at which a jump can land. Version 7 leaves out those that were leased before, so each
// returned buffer moves its ring up.
func (t *Tables) ring(s *space) jump.Ring {
	if !t.tx.Uses(cmdset.JumpsAmongUnused) {
		return jump.Ring{Size: s.perm.Size(), Frontier: s.row.LeasedTo, Free: s.row.Skipped, Runs: t.skipped(s).From}
	}
	return jump.Ring{Size: s.perm.Size(), Frontier: s.row.HighWaterMark, Free: s.row.Unused, Runs: t.unused(s).From, MaxRuns: maxJumpRuns}
}

// rewind makes the next jump start at a buffer that its leader has returned, and not behind it. Otherwise the
// jump could land in that buffer, where a lost history has its keys.
func (t *Tables) rewind(s *space, returned keyspace.Run) {
	if t.tx.Uses(cmdset.JumpsAmongUnused) && returned.From >= s.row.Cursor {
		s.row.Reached = min(s.row.Reached, returned.From)
	}
}

// takeUnused removes up to count positions from unused_keys, which must have that many, and returns them in
// ascending order. Leaders only generate keys if too few are unused, so it does that itself to avoid the skipped
// ones. At the end of the length it continues at the start. It also returns positions that were skipped.
func (t *Tables) takeUnused(s *space, count uint64) (runs, skipped []keyspace.Run) {
	row := s.row
	take := func() (short bool) {
		taken := t.unused(s).TakeIn(keyspace.Run{From: row.Cursor, To: math.MaxUint64}, count, MaxLeaseRuns-len(runs))
		if len(taken) > 0 {
			skipped = append(skipped, t.pass(s, keyspace.Run{From: taken[0].From, To: taken[len(taken)-1].To})...)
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

// pass records that a lease has taken all unused positions in a run. It returns those that were skipped.
func (t *Tables) pass(s *space, run keyspace.Run) (skipped []keyspace.Run) {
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
		if n := len(joined); n > 0 && joined[n-1].To == run.From {
			joined[n-1].To = run.To
		} else {
			joined = append(joined, run)
		}
	}
	return joined
}
