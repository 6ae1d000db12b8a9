package keytable

import (
	"math"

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
// Two more fields of the row matter here. Reached is where the next jump starts: the end of what
// leases have taken since the last jump, or the start of a buffer that was released since.
// LeasedTo is the first position that no lease or jump has passed yet.
//
// The positions that a jump passes stay in unused_keys. The table skipped_keys lists those that
// were never leased. They are the only unused positions that a restore does not burn.

// maxJumpRuns limits the runs that a jump reads, because it delays all writes. Each returned
// key can add a run.
const maxJumpRuns = 4096

// jumpCursor moves the cursor by a distance that it derives from the leader's random number. All
// leases of a term carry the same number, so only the first one jumps. 0 means no jump.
//
// Without the jump, a cluster whose disks were all rolled back would issue its latest keys again.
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

// jumpDistance returns the number of free positions that the jump for a random number passes.
// Many aliases among the ungenerated positions shorten the jump, because each one that it passes
// costs a row.
func (tr *tier) jumpDistance(random uint64) uint64 {
	size := tr.perm.Size()
	ungenerated := size - tr.row.HighWaterMark
	aliases := spacerow.ClaimedAhead(tr.row)

	if !tr.tx.Uses(cmdset.WideJumps) {
		return jump.ShortDistance(random, size, ungenerated, aliases)
	}
	return jump.Distance(random, size, ungenerated, aliases)
}

// skipTo handles a jump that lands above all earlier leases and jumps, which end at LeasedTo.
// The positions in between stay unused, so it generates them if necessary. It also lists them in
// skipped_keys, because LeasedTo moves up to landing and no longer shows that they were never
// leased. The caller moves the cursor.
func (tr *tier) skipTo(landing uint64) {
	tr.generateUpTo(landing)

	run := keyspace.Run{From: tr.row.LeasedTo, To: landing}
	added := tr.skipped().Add(run)
	tr.expect(added, run, "skipped before")

	tr.row.Skipped += run.Len()
	tr.row.LeasedTo = landing
}

// ring returns the positions at which a jump can land: the lowest ones that are unused or not
// generated yet. In command sets before JumpsAmongUnused, the ring has only positions that were
// never leased, so each released buffer moves it up.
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

// rewindJumpStart makes the next jump count from the start of a released buffer, not from its end.
// Otherwise the jump could land in that buffer, whose keys may have been issued before a
// rollback.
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

// recordTaken records that a lease has taken all unused positions in a run: the next jump starts
// behind them, and they no longer count as skipped. It returns those that a jump had skipped.
// They were never leased, so watchLease knows without a lookup that their keys have no link.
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
