package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Each request with an idempotency key has its own lease, so one entry may have hundreds. They
// take consecutive positions from one row of unused_keys. The entry therefore reads, checks and
// writes that row only once, and keeps it in memory in between. Tables.unused and
// Tables.EndEntry write it back first, so nobody sees a stale row.

// front is the first unused run, from which the direct leases of the current entry take their
// keys. Unlike a cache, it must be the same on all replicas, because it determines the order of
// writes.
type front struct {
	space  *space // nil if there is no front
	cursor uint64 // the cursor of space when the front was opened
	from   uint64 // the positions from here to left.From are leased, but still in unused_keys
	left   keyspace.Run
}

// maxFront limits the size of a front, and with it the range that openFront checks in used_keys.
const maxFront = 4096

// takeFront is the fast path of takeUnused for direct leases. ok is false unless the front has
// count positions left. The run that it returns is known to be neither in used_keys nor
// excluded.
func (t *Tables) takeFront(s *space, op *pb.Lease, count uint64) (_ keyspace.Run, ok bool) {
	if !op.Direct || count > maxFront || !t.tx.Uses(cmdset.SharedFront) {
		return keyspace.Run{}, false
	}
	if s.blocklist != nil && t.sifts(s) {
		return keyspace.Run{}, false
	}

	f := &t.front
	if f.space != s || f.cursor != s.row.Cursor {
		t.openFront(s)
	}
	if f.left.Len() < count {
		return keyspace.Run{}, false
	}

	f.left.From += count
	return keyspace.Run{From: f.left.From - count, To: f.left.From}, true
}

func (t *Tables) openFront(s *space) {
	for run := range t.unused(s).From(s.row.Cursor) {
		run.To = run.From + min(run.Len(), maxFront)
		last, _, _ := t.usedRows(s).Floor(run.To - 1)
		t.expect(last.To <= run.From, s, run, "unused, and used too")
		t.eachExcluded(s, run, func(pos uint64) bool {
			run.To = pos
			return false
		})
		t.front = front{s, s.row.Cursor, run.From, run}
		return
	}
}

// closeFront removes the front's leased positions from unused_keys.
func (t *Tables) closeFront() {
	f := t.front
	t.front = front{}
	if taken := (keyspace.Run{From: f.from, To: f.left.From}); taken.Len() > 0 {
		t.expect(t.unused(f.space).Remove(taken), f.space, taken, "leased, but were not unused")
	}
}
