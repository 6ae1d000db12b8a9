package restore

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// This file lets callers keep using keys that they took before a restore. For example, a caller has taken a key and
// printed it, but has not created its link yet. The restore marks that key as burned in used_keys, so that the key is
// never issued again. But the mark would also prevent the caller from creating the link.
//
// So the restore also remembers which keys callers may have taken. These are the keys that a leader reserved for
// issuing, and each such reservation (a lease) has a row in used_keys. The restore copies these rows to the table
// held_keys. A key in held_keys may still get its first link.

// keepsLeases reports whether the current links and tombstones show which keys have had a link.
func (p *plan) keepsLeases() bool {
	return p.now.uses(cmdset.HeldKeys) && !p.result.Adopted && !p.ahead
}

// fillHeld writes the leases that earlier restores have kept.
func (f *filler) fillHeld(t store.Table) error {
	if !f.holds {
		return nil
	}
	return f.copyCurrent(t)
}

// holdLease keeps a current row of used_keys if it is a lease.
func (e *edit) holdLease(key, value []byte, exists bool) {
	if _, row, ok := schema.UsedRow(key, value, exists && e.holds); ok && row.Purpose == pb.Purpose_LEASE {
		e.rows.Put(store.HeldKeys, key, value)
	}
}
