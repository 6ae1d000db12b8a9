package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Each key request with an idempotency key gets a lease of its own, a direct lease, so one log entry may
// contain hundreds of leases. They all take consecutive positions from the same row of unused_keys. To save
// work, the entry reads that row once, keeps it in memory as the front, and writes it once. tier.unused and
// Tables.EndEntry write the front back, so no other code sees a stale row.

// front is the run of unused positions from which the direct leases of the current entry take their keys. It
// is not a mere cache: it determines the order of writes to the store, so it must be the same on all
// replicas.
type front struct {
	tier   *tier  // nil if there is no front
	cursor uint64 // the cursor of tier when the front was opened

	// The positions from leasedFrom up to remaining.From are leased, but still in unused_keys.
	leasedFrom uint64
	remaining  keyspace.Run
}

// maxFront limits the size of a front, and with it the range that openFront checks in used_keys.
const maxFront = 4096

// moveFromFront is the fast path of moveToUsed for direct leases. It takes count positions from the front,
// without reading or writing unused_keys. If the front cannot supply all count keys, no key moves and ok is
// false.
func (tr *tier) moveFromFront(count uint64, row *pb.Used) (_ leasedRuns, ok bool) {
	if !row.Direct || count > maxFront || !tr.tx.Uses(cmdset.SharedFront) {
		return leasedRuns{}, false
	}
	// A front leaves out excluded keys, but does not look for blocked words. In command sets before
	// Exclusions, no lease looks for them, and mustFilter is false.
	if tr.blocklist != nil && tr.mustFilter() {
		return leasedRuns{}, false
	}

	// All tiers share one front. If the front belongs to another tier, or the cursor has moved, openFront
	// replaces it in place.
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

// openFront writes back the current front, and loads the first unused run at or above the cursor as the new
// front. The new front has at most maxFront positions, and ends before the first excluded position. If no
// unused run lies at or above the cursor, the front stays empty.
func (tr *tier) openFront() {
	// firstUnusedAtCursor calls tr.unused, which closes the current front.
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

	// tier.unused calls close again, so the front must be empty by then.
	*f = front{}
	if leased.Len() > 0 {
		removed := tier.unused().Remove(leased)
		tier.expect(removed, leased, "leased, but were not unused")
	}
}
