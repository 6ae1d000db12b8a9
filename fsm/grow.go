package fsm

import (
	"crypto/hmac"
	"crypto/sha256"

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

// grows reports whether a key space may grow, given the row of its last length.
func grows(row *pb.Keyspace) bool {
	if row.Grow != nil {
		return *row.Grow
	}
	return row.Name == DefaultKeyspace
}

// nextLength returns the row that follows the last length of a key space, without id and creation time, or
// the reason why there can be none. all are the rows of all key spaces.
func nextLength(row *pb.Keyspace, all []*pb.Keyspace) (*pb.Keyspace, *pb.Result) {
	if !grows(row) {
		return nil, refuse(pb.Code_KEYSPACE_EXHAUSTED, "%q does not grow", row.Name)
	}
	next := &pb.Keyspace{
		Name: row.Name, Alphabet: row.Alphabet, Length: row.Length + 1, Prefix: row.Prefix, Check: row.Check,
		PermutationKey: nextPermutationKey(row.PermutationKey), Blocklist: row.Blocklist, Grow: row.Grow,
		CaseInsensitive: row.CaseInsensitive, RequireReceipt: row.RequireReceipt,
	}
	beginAt(next, row.NextBurned)
	if err := spaceOf(next).Validate(); err != nil {
		return nil, refuse(pb.Code_INVALID_KEYSPACE, "%q cannot grow: %v", row.Name, err)
	}
	for _, other := range all {
		if spaceOf(other).Meets(spaceOf(next)) {
			return nil, refuse(pb.Code_KEYSPACES_MEET, "%q cannot grow to length %d: a key of it could be one of %q", row.Name, next.Length, other.Name)
		}
	}
	next.ClaimFrom = claimAll(next)
	return next, nil
}

// beginAt burns the positions of a new row below mark. If the mark lies beyond the row's last position, the
// rest counts in the next length.
func beginAt(row *pb.Keyspace, mark uint64) {
	if mark > 0 {
		burnNext(row, mark, adoptedMargin(true))
		row.HighWaterMark = min(mark, spaceOf(row).Size())
		row.LeasedTo = row.HighWaterMark
	}
}

// burnNext records how much of the next length is burned when this one is burned up to mark. If the key space
// grows, now or after growing has been allowed, the next length starts above that. The margin is added to
// what is already burned there, because keys above that may have been lost, too.
func burnNext(row *pb.Keyspace, mark uint64, m margin) {
	next := spaceOf(row)
	if size := next.Size(); mark >= size {
		next.Length++
		row.NextBurned = max(row.NextBurned+m.of(next.Size()), mark-size)
	}
}

func nextPermutationKey(key []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("one character more"))
	return mac.Sum(nil)[:keyspace.CipherKeySize]
}

// growKeyspace adds the next length, but only once all keys of the last length have been generated: floors
// and margins count positions through all lengths of a key space.
func (m *Machine) growKeyspace(op *pb.GrowKeyspace) *pb.Result {
	s, refused := m.spaceNamed(op.Keyspace)
	if refused != nil {
		return refused
	}
	if s.row.Length != op.FromLength {
		return &pb.Result{Keyspace: withoutSecret(s.row)}
	}
	if s.row.HighWaterMark < s.perm.Size() {
		return refuse(pb.Code_INVALID, "of %q not all keys are generated", s.row.Name)
	}
	grown, refused := m.grow(s)
	if refused != nil {
		return refused
	}
	m.claimAliases(grown)
	return &pb.Result{Keyspace: withoutSecret(grown.row), Count: 1}
}

func (m *Machine) grow(s *space) (*space, *pb.Result) {
	row, refused := nextLength(s.row, rowsOf(m.spaces))
	if refused != nil {
		return nil, refused
	}
	row.Id, row.CreatedAt = m.state.NextKeyspace, m.state.Clock
	grown, err := newSpace(row)
	if err != nil {
		return nil, refuse(pb.Code_INVALID_KEYSPACE, "%v", err)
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
		if refused := m.raiseFloor(m.lengths[s.row.Name], op.Floor, op.GetGrow() || op.Grow == nil && grows(s.row)); refused != nil {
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
	return &pb.Result{Keyspace: withoutSecret(s.row)}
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
	m.state.NextKeyspace++
	m.setSpaces(append(m.spaces, s))
	m.unpublished = true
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
