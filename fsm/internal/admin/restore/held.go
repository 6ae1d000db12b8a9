package restore

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A caller may have taken a key and printed it, without creating its link yet. A restore marks that key as burned
// in used_keys, so that the key is never issued again. That alone would also prevent the caller from creating the
// link. So the restore copies the row that records the key's issue (the lease) to the table held_keys, which
// permits the key's first link.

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
