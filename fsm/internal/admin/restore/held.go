package restore

import (
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Callers may have printed keys that have no link yet. The restore blocks them in used_keys
// like all others, so they never become unused. But it copies their leases to held_keys, which
// lets each still get its first link.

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
