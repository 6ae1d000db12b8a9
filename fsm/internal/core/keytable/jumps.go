package keytable

import (
	"math"

	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// A lease takes the lowest unused positions at or above the tier's cursor. A new leader moves the cursor by a
// random distance, which is called a jump (package jump explains why). Without jumps, the cursor stays at 0.
// Two more fields of the tier's row matter here:
//
//   - Reached is where the next jump starts. That is the end of the leases since the last jump, or the start
//     of a buffer that the leader has released since.
//   - LeasedTo is the first position that no lease or jump has passed yet.
//
// For example, leases have taken 0 to 999, and a jump lands at 5000. The positions 1000 to 4999 stay in
// unused_keys. The table skipped_keys also lists them, to record that they were never leased. A restore may
// spare these positions, whereas it burns all other unused positions.

// maxJumpRuns limits the runs that a jump reads, because it delays all writes. Each returned
// key can add a run.
const maxJumpRuns = 4096

// jumpCursor moves the cursor by a distance that it derives from random. The leader draws that number for its
// term and sends it with every lease, so only the first lease of the term jumps. 0 means no jump.
//
// Without the jump, a cluster whose nodes were all rolled back would issue its latest keys again.
func (tr *tier) jumpCursor(random uint64) {
	if random == 0 {
		return
	}

	row := tr.row

	// After a planned handover, the next leader reuses this term's number, so that it skips no
	// keys. JumpTerm tells it that row.Jump is the number of this term.
	row.JumpTerm = tr.tx.Term
	if random == row.Jump {
		return
	}

	// A jump starts at Reached, where the leases since the last jump end, so that it lands past
	// them. The first jump finds Reached unset, and starts at the end of all leases.
	if row.Jump == 0 {
		row.Reached = row.LeasedTo
	}

	landing := tr.ring().Land(row.Reached, tr.jumpDistance(random))
	if landing > row.LeasedTo {
		tr.skipTo(landing)
	}

	row.Jump = random
	row.Cursor = landing
	row.Reached = landing
}

// jumpDistance converts the leader's random number into the number of free positions to jump over. The
// distance is shorter if many aliases lie among the ungenerated positions, because the jump has to write a
// row for each alias that it passes.
func (tr *tier) jumpDistance(random uint64) uint64 {
	size := tr.perm.Size()
	ungenerated := size - tr.row.HighWaterMark
	aliases := spacerow.ClaimedAhead(tr.row)

	if !tr.tx.Uses(cmdset.WideJumps) {
		return jump.ShortDistance(random, size, ungenerated, aliases)
	}
	return jump.Distance(random, size, ungenerated, aliases)
}

// skipTo advances LeasedTo to landing, without leasing the positions in between. It generates those positions
// if necessary, and they stay unused. It also adds them to skipped_keys, because LeasedTo no longer shows
// that they were never leased. skipTo does not move the cursor.
func (tr *tier) skipTo(landing uint64) {
	tr.generateUpTo(landing)

	run := keyspace.Run{From: tr.row.LeasedTo, To: landing}
	added := tr.skipped().Add(run)
	tr.expect(added, run, "skipped before")

	tr.row.Skipped += run.Len()
	tr.row.LeasedTo = landing
}

// ring returns the positions at which a jump can land: the lowest positions that are unused or not generated
// yet. Before cmdset.JumpsAmongUnused, the ring contains only positions that were never leased, so the ring
// moves up with every buffer that a leader leases and releases.
func (tr *tier) ring() jump.Ring {
	if !tr.tx.Uses(cmdset.JumpsAmongUnused) {
		return jump.Ring{
			Size:     tr.perm.Size(),
			Frontier: tr.row.LeasedTo,
			Free:     tr.row.Skipped,
			Runs:     tr.skipped().From,
		}
	}
	return jump.Ring{
		Size:     tr.perm.Size(),
		Frontier: tr.row.HighWaterMark,
		Free:     tr.row.Unused,
		Runs:     tr.unused().From,
		MaxRuns:  maxJumpRuns,
	}
}

// rewindJumpStart makes the next jump start at the beginning of a released buffer instead of its end.
// Otherwise the jump could wrap around and land in the released range. After a rollback, those keys are the
// most likely to repeat, because the leader may have issued them in the part of the log that was forgotten.
func (tr *tier) rewindJumpStart(released keyspace.Run) {
	if tr.tx.Uses(cmdset.JumpsAmongUnused) && released.From >= tr.row.Cursor {
		tr.row.Reached = min(tr.row.Reached, released.From)
	}
}

// wrapCursor moves the cursor back to 0, so that leases reach the positions that jumps skipped.
func (tr *tier) wrapCursor() {
	tr.row.Cursor = 0
	tr.row.Reached = 0
}

// recordTaken updates the state of jumps after a lease took all unused positions in run. The next jump will
// start after run, and the positions leave skipped_keys. recordTaken returns the positions that were in
// skipped_keys. Those positions were never leased before, so watchLease knows that their keys have no link.
func (tr *tier) recordTaken(run keyspace.Run) (skipped []keyspace.Run) {
	if tr.row.Jump != 0 {
		tr.row.Reached = max(tr.row.Reached, run.To)
	}
	return tr.removeSkipped(run)
}

// removeSkipped removes the positions of a run from skipped_keys, and returns those that were
// there.
func (tr *tier) removeSkipped(run keyspace.Run) []keyspace.Run {
	// All skipped positions lie below LeasedTo, so most leases need no lookup.
	if tr.row.Skipped == 0 || run.From >= tr.row.LeasedTo {
		return nil
	}

	removed := tr.skipped().TakeIn(run, math.MaxUint64, math.MaxInt)
	tr.row.Skipped -= schema.CountPositions(removed)
	return removed
}
