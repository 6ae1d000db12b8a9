package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Each request with an idempotency key has its own direct lease, so one entry may have hundreds.
// They take consecutive positions from one row of unused_keys. The entry therefore reads, checks
// and writes that row only once, and keeps it in memory in between. tier.unused and
// Tables.EndEntry write it back first, so nobody sees a stale row.

// front is the first unused run, from which the direct leases of the current entry take their
// keys. Unlike a cache, it must be the same on all replicas, because it determines the order of
// writes.
type front struct {
	tier   *tier  // nil if there is no front
	cursor uint64 // the cursor of length when the front was opened

	// The positions from leasedFrom up to remaining.From are leased, but still in unused_keys.
	leasedFrom uint64
	remaining  keyspace.Run
}

// maxFront limits the size of a front, and with it the range that openFront checks in used_keys.
const maxFront = 4096

// moveFromFront is the fast path of moveToUsed for direct leases. It takes their keys from the
// front, an unused run in memory, so that all such leases of a log entry share one write of
// unused_keys. ok is false, and no key has moved, unless the front can supply all count keys.
func (tr *tier) moveFromFront(count uint64, row *pb.Used) (_ leasedRuns, ok bool) {
	if !row.Direct || count > maxFront || !tr.tx.Uses(cmdset.SharedFront) {
		return leasedRuns{}, false
	}
	// A front leaves out excluded keys, but does not look for blocked words. In command sets before
	// Exclusions, no lease looks for them, and mustFilter is false.
	if tr.blocklist != nil && tr.mustFilter() {
		return leasedRuns{}, false
	}

	// All lengths share one front. If it is that of another length, or the cursor has moved,
	// openFront replaces it in place.
	front := tr.front
	if front.tier != tr || front.cursor != tr.row.Cursor {
		tr.openFront()
	}
	if front.remaining.Len() < count {
		return leasedRuns{}, false
	}

	run := keyspace.Run{From: front.remaining.From, To: front.remaining.From + count}
	front.remaining.From = run.To
	skipped := tr.recordTaken(run)

	// Put does not check for overlaps. openFront has checked that none of these positions is used.
	tr.usedRows().Put(run, row)
	return grantAll([]keyspace.Run{run}, skipped), true
}

// openFront closes the current front, and makes a new one of the first unused run at the cursor.
// The front has at most maxFront positions, and ends before the first excluded one. If there is no
// such run, it stays empty.
func (tr *tier) openFront() {
	// firstUnusedAtCursor calls l.unused, which closes the current front.
	run, ok := tr.firstUnusedAtCursor()
	if !ok {
		return
	}
	run.To = run.From + min(run.Len(), maxFront)

	// One check of the whole run saves each lease from checking its own positions. Floor finds the
	// last row of used_keys that starts before the end of the run.
	nearestUsed, _, _ := tr.usedRows().Floor(run.To - 1)
	tr.expect(nearestUsed.To <= run.From, run, "unused, and used too")

	tr.eachExcluded(run, func(pos uint64) bool {
		run.To = pos
		return false
	})
	*tr.front = front{tier: tr, cursor: tr.row.Cursor, leasedFrom: run.From, remaining: run}
}

// firstUnusedAtCursor returns the lowest unused run at or above the cursor, if there is one.
func (tr *tier) firstUnusedAtCursor() (_ keyspace.Run, ok bool) {
	for run := range tr.unused().From(tr.row.Cursor) {
		return run, true
	}
	return keyspace.Run{}, false
}

// close brings unused_keys up to date, and empties the front. Until then, that table still has the
// positions that leases have taken from the front.
func (f *front) close() {
	tier := f.tier
	leased := keyspace.Run{From: f.leasedFrom, To: f.remaining.From}

	// length.unused calls close again, so the front must be empty by then.
	*f = front{}
	if leased.Len() > 0 {
		removed := tier.unused().Remove(leased)
		tier.expect(removed, leased, "leased, but were not unused")
	}
}
