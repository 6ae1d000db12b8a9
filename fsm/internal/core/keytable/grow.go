package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// When all keys of a key space have been generated, it can grow: it continues with keys that
// are one character longer. Each length has its own row, id, permutation and rows in the key
// tables. Unused and returned keys of the older lengths are leased first.
//
// The permutation key of a length is derived from that of the previous length. So a cluster
// that lost the entry of a growth, in a recovery or by restoring an older backup, gets the same
// keys at the same positions when it grows again, and the positions burned there stay burned.
// With a random permutation key, any key could be issued twice.

// Grow adds the next length, but only once all keys of the last length have been generated: floors
// and margins count positions through all lengths of a key space.
func (t *Tables) Grow(op *pb.GrowKeyspace) *pb.Result {
	s, refused := t.lastLength(op.Keyspace)
	if refused != nil {
		return refused
	}
	if s.row.Length != op.FromLength {
		return &pb.Result{Keyspace: spacerow.WithoutSecret(s.row)}
	}
	if s.row.HighWaterMark < s.perm.Size() {
		return refusal.New(pb.Code_INVALID, "of %q not all keys are generated", s.row.Name)
	}

	grown, refused := t.grow(s)
	if refused != nil {
		return refused
	}

	t.claimExisting(grown)
	return &pb.Result{Keyspace: spacerow.WithoutSecret(grown.row), Count: 1}
}

func (t *Tables) grow(s *space) (*space, *pb.Result) {
	row, refused := burn.NextLength(s.row, rowsOf(t.spaces))
	if refused != nil {
		return nil, refused
	}
	row.Id, row.CreatedAt = t.tx.State.NextKeyspace, t.tx.State.Clock
	grown, err := newSpace(row)
	if err != nil {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}
	t.addSpace(grown)
	t.blockBelow(grown)
	return grown, nil
}

// Update changes the settings of a key space, or raises its floor.
func (t *Tables) Update(op *pb.UpdateKeyspace) *pb.Result {
	s, refused := t.lastLength(op.Keyspace)
	if refused != nil {
		return refused
	}

	if op.Floor > 0 {
		if refused := t.raiseFloor(t.lengths[s.row.Name], op.Floor, op.GetGrow() || op.Grow == nil && spacerow.Grows(s.row)); refused != nil {
			return refused
		}
	}

	if op.Grow != nil {
		s.row.Grow = op.Grow
		s.dirty = true
	}
	if op.Restricted != nil {
		s.row.Restricted, s.dirty = *op.Restricted, true
		t.readers, t.tx.Unpublished = nil, true
	}
	if op.RequireReceipt != nil {
		s.row.RequireReceipt = *op.RequireReceipt
		s.dirty = true
	}

	return &pb.Result{Keyspace: spacerow.WithoutSecret(s.row)}
}

// blockBelow marks the positions of a new key space below its high-water mark as used.
func (t *Tables) blockBelow(s *space) {
	if mark := s.row.HighWaterMark; mark > 0 {
		run := keyspace.Run{To: mark}
		t.used(s).Insert(run, t.newUsed(pb.Purpose_BLOCKED))
		t.countBurned(s, run)
	}
}
