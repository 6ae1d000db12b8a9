package keytable

import (
	"math"

	"github.com/kgs-cluster/kgs/fsm/internal/core/jump"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// If all nodes are rolled back, for example to VM snapshots, the cluster forgets its latest leases and would
// issue the same keys again. To make that unlikely, each new leader skips a random number of positions. This
// is called a jump. Three fields of a tier's row keep track of jumps:
//
//   - Cursor is where the last jump landed, or 0. A lease takes the lowest unused positions from there on.
//   - Reached is where the next jump starts: normally the end of the leases since the last jump.
//   - LeasedTo is the lowest position that no lease or jump has passed yet.
//
// For example, leases have taken positions 0 to 999, and a jump lands at 5000. Positions 1000 to 4999 stay in
// unused_keys. They are also listed in skipped_keys, which records that they were never leased, so that
// restoring a backup does not always have to burn them.

// maxJumpRuns limits the runs that a jump reads, because it delays all writes. Each returned
// key can add a run.
const maxJumpRuns = 4096

// jumpCursor moves the cursor, the position at which leases start, by a random distance. Without this jump, a
// cluster whose nodes were all rolled back would issue its latest keys again.
//
// random determines the distance, and 0 means no jump. A leader sends the same number with all its leases,
// and the cursor moves only when the number changes. So it moves at most once per raft term.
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

// jumpDistance converts a random number into the number of free positions (key numbers) that a new leader
// skips before its first lease.
//
// The distance is shortened if users have taken many of the keys ahead as names for links. The skipped
// positions are stored as ranges, and each taken key splits a range in two. Writing too many ranges would
// hold up other commands.
func (tr *tier) jumpDistance(random uint64) uint64 {
	size := tr.perm.Size()
	ungenerated := size - tr.row.HighWaterMark
	aliases := spacerow.ClaimedAhead(tr.row)

	if !tr.tx.Uses(cmdset.WideJumps) {
		return jump.ShortDistance(random, size, ungenerated, aliases)
	}
	return jump.Distance(random, size, ungenerated, aliases)
}

// skipTo advances row.LeasedTo, the position (key number) at which the leases so far end, to the given
// position without leasing anything. The skipped positions are generated if necessary, and stay available to
// later leases. skipTo does not change where the next lease starts.
//
// Other code assumes that a position below LeasedTo may have been leased. So skipTo lists the skipped
// positions in the table skipped_keys, to record that they never were.
func (tr *tier) skipTo(landing uint64) {
	tr.generateUpTo(landing)

	run := keyspace.Run{From: tr.row.LeasedTo, To: landing}
	added := tr.skipped().Add(run)
	tr.expect(added, run, "skipped before")

	tr.row.Skipped += run.Len()
	tr.row.LeasedTo = landing
}

// ring returns the set of positions (key numbers) from which a new leader randomly picks the start of its
// leases. The set consists of the tier's lowest free positions. It is called a ring because the leader counts
// forward through the set, and wraps around at its end.
func (tr *tier) ring() jump.Ring {
	// A position is free if it is unused or not generated yet. Until the cluster is upgraded to
	// cmdset.JumpsAmongUnused, a position that was leased and then released does not count.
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

// rewindJumpStart tries to keep the next leader from starting its leases inside a range of keys that a leader
// has just released. Those keys are risky: if the cluster was rolled back to this point, the old leader may
// have issued them in log entries that are now forgotten.
//
// A new leader skips a random distance ahead from row.Reached, wrapping around in a circle of free positions.
// The distance is chosen to avoid the positions just before and just after Reached. So rewindJumpStart moves
// Reached back to the beginning of the range. From the end of the range, a long skip could come almost full
// circle and land inside it.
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

// recordTaken updates the tier's records after a lease has taken all unused positions in the given range.
//
// A new leader skips a random distance ahead of the latest leases, so recordTaken notes how far these now
// reach. The lease may also have taken positions that were skipped earlier. recordTaken removes those
// positions from the table skipped_keys, and returns them.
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
