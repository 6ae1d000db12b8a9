package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// When all keys of a key space have been generated, it can grow: it continues with keys that are one
// character longer. Each length has its own row, id, permutation and rows in the key tables. Unused and
// returned keys of the older lengths are leased first.
//
// The permutation key of a length is derived from that of the previous length. So a cluster that lost the
// entry of a growth, in a recovery or by restoring an older backup, gets the same keys at the same
// positions when it grows again, and the positions burned there stay burned. With a random permutation key,
// any key could be issued twice.

// growKeyspace adds the next length, but only once all keys of the last length have been generated: floors
// and margins count positions through all lengths of a key space.
func (m *Machine) growKeyspace(op *pb.GrowKeyspace) *pb.Result {
	s, refused := m.spaceNamed(op.Keyspace)
	if refused != nil {
		return refused
	}
	if s.row.Length != op.FromLength {
		return &pb.Result{Keyspace: spacerow.WithoutSecret(s.row)}
	}
	if s.row.HighWaterMark < s.perm.Size() {
		return refusal.New(pb.Code_INVALID, "of %q not all keys are generated", s.row.Name)
	}
	grown, refused := m.grow(s)
	if refused != nil {
		return refused
	}
	m.claimAliases(grown)
	return &pb.Result{Keyspace: spacerow.WithoutSecret(grown.row), Count: 1}
}

func (m *Machine) grow(s *space) (*space, *pb.Result) {
	row, refused := burn.NextLength(s.row, rowsOf(m.spaces))
	if refused != nil {
		return nil, refused
	}
	row.Id, row.CreatedAt = m.tx.State.NextKeyspace, m.tx.State.Clock
	grown, err := newSpace(row)
	if err != nil {
		return nil, refusal.New(pb.Code_INVALID_KEYSPACE, "%v", err)
	}
	m.addSpace(grown)
	m.blockBelow(grown)
	return grown, nil
}

// updateKeyspace changes the settings of a key space that can be changed.
func (m *Machine) updateKeyspace(op *pb.UpdateKeyspace) *pb.Result {
	s, refused := m.spaceNamed(op.Keyspace)
	if refused != nil {
		return refused
	}
	if op.Floor > 0 {
		if refused := m.raiseFloor(m.lengths[s.row.Name], op.Floor, op.GetGrow() || op.Grow == nil && spacerow.Grows(s.row)); refused != nil {
			return refused
		}
	}
	if op.Grow != nil {
		s.row.Grow = op.Grow
		s.dirty = true
	}
	if op.RequireReceipt != nil {
		s.row.RequireReceipt = *op.RequireReceipt
		s.dirty = true
	}
	return &pb.Result{Keyspace: spacerow.WithoutSecret(s.row)}
}

func rowsOf(spaces []*space) []*pb.Keyspace {
	rows := make([]*pb.Keyspace, len(spaces))
	for i, s := range spaces {
		rows[i] = s.row
	}
	return rows
}

// addSpace adds a new key space, or a new length of one.
func (m *Machine) addSpace(s *space) {
	m.tx.State.NextKeyspace++
	m.setSpaces(append(m.spaces, s))
	m.tx.Unpublished = true
	s.dirty = true
}

// blockBelow marks the positions of a new key space below its high-water mark as used.
func (m *Machine) blockBelow(s *space) {
	if mark := s.row.HighWaterMark; mark > 0 {
		m.used(s).Insert(keyspace.Run{To: mark}, m.blocked())
		s.row.Used = mark
	}
}

func (m *Machine) setSpaces(spaces []*space) {
	m.spaces, m.lengths, m.folding = spaces, map[string][]*space{}, nil
	for _, s := range spaces {
		if s.row.CaseInsensitive {
			m.folding = append(m.folding, s.perm)
		}
		m.lengths[s.row.Name] = append(m.lengths[s.row.Name], s)
	}
}

// lengthOf returns the length to which the key can belong: each has keys of a different size. If there is
// none, it returns the last length.
func lengthOf(lengths []*space, key string) *space {
	for _, s := range lengths {
		if s.perm.Space().KeyLength() == len(key) {
			return s
		}
	}
	return lengths[len(lengths)-1]
}

// grantSpace returns the length to which a grant belongs, or nil.
func grantSpace(lengths []*space, g *pb.Grant) *space {
	if g.Space == 0 {
		return lengths[0]
	}
	for _, s := range lengths {
		if s.row.Id == g.Space {
			return s
		}
	}
	return nil
}
