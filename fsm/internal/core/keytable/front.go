package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file speeds up log entries that contain hundreds of small leases (reservations of keys). Such entries
// arise because each request for keys that has an idempotency key gets a lease of its own, called a direct
// lease.
//
// The table unused_keys stores ranges of key numbers, one range per row. For example, if a row holds 100 to
// 999, one lease takes 100, the next takes 101, and so on. Each would rewrite that row. Instead, the leases
// take their keys from a copy of the range in memory, called the front. The row is updated when the entry
// ends, or as soon as other code accesses unused_keys, so no code sees a stale row.

// front is a range of unused keys that is kept in memory while one log entry is applied. The entry may
// reserve keys for hundreds of requests. Taking those keys from the front avoids rewriting the table
// unused_keys for each request.
//
// Unlike an ordinary cache, the front must be the same on all replicas. The front determines when unused_keys is
// written. Replicas detect divergence by comparing a hash of their writes, and that hash depends on the order of
// the writes.
type front struct {
	tier   *tier  // nil if there is no front
	cursor uint64 // the cursor of tier when the front was opened

	// The positions from leasedFrom up to remaining.From are leased, but still in unused_keys.
	leasedFrom uint64
	remaining  keyspace.Run
}

// maxFront limits the size of a front, and with it the range that openFront checks in used_keys.
const maxFront = 4096

// moveFromFront is the fast path of moveToUsed, for keys that are reserved for a single request. It marks
// count keys as used. It takes them from the front, a range of unused keys that is kept in memory, and so
// avoids rewriting the table unused_keys for each request.
//
// If ok is false, no key was marked, and the caller must use the slow path.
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

// openFront loads the next range of unused keys into memory, so that requests can take keys without each
// rewriting the table unused_keys. This range is called the front. openFront first brings the table up to
// date with the keys that were taken from the previous front.
//
// The new front starts at the first unused key whose number is at least tr.row.Cursor, and is empty if there
// is no such key. It holds at most maxFront keys, and stops before any key that an admin has banned.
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
