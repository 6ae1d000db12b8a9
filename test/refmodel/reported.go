package refmodel

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// permutationID returns the name under which the loser of a split brain reports the keys of a tier (the keys
// of one length).
func (s *Space) permutationID() string {
	row := s.Row
	mac := hmac.New(sha256.New, row.PermutationKey)
	fmt.Fprintf(mac, "%s %s %d %t %t", row.Alphabet, row.Prefix, row.Length, row.Check, row.NoLeadingZero)
	return string(mac.Sum(nil)[:16])
}

func (m *Model) burnKeys(op *pb.BurnKeys) *pb.Result {
	if op.Term != m.term {
		return code(pb.Code_NOT_STOPPED)
	}

	r := &pb.Result{Burned: map[string]uint64{}, Waiting: map[string]uint64{}}
	for _, keys := range op.Lengths {
		m.addReported(keys)

		at := slices.IndexFunc(m.Spaces, func(s *Space) bool { return s.permutationID() == string(keys.Permutation) })
		if at >= 0 && m.Spaces[at].Row.ClaimFrom == "" {
			if burned := m.burnReported(m.Spaces[at]); burned > 0 {
				r.Burned[m.Spaces[at].Row.Name] += burned
			}
			continue
		}

		var count uint64
		for pair := range slices.Chunk(unionOf(keys, nil), 2) {
			count += pair[1] - pair[0]
		}
		r.Waiting[keys.Keyspace] += count
	}
	return r
}

// addReported adds positions to the row of their permutation. The row keeps its first name.
func (m *Model) addReported(keys *pb.ForeignKeys) {
	old := m.reported[string(keys.Permutation)]
	row := &pb.ForeignKeys{Permutation: keys.Permutation, Keyspace: keys.Keyspace, Bounds: unionOf(old, keys)}
	if old != nil {
		row.Keyspace = old.Keyspace
	}
	m.reported[string(keys.Permutation)] = row
}

// unionOf returns the bounds of the positions that either row has. A run of the union can only begin
// or end where a run of one row does.
func unionOf(a, b *pb.ForeignKeys) (bounds []uint64) {
	for _, pos := range slices.Sorted(slices.Values(slices.Concat(a.GetBounds(), b.GetBounds()))) {
		isInRun := len(bounds)%2 == 1
		if isInRun != (hasPosition(a, pos) || hasPosition(b, pos)) {
			bounds = append(bounds, pos)
		}
	}
	return bounds
}

func hasPosition(keys *pb.ForeignKeys, pos uint64) bool {
	for pair := range slices.Chunk(keys.GetBounds(), 2) {
		if len(pair) == 2 && pair[0] <= pos && pos < pair[1] {
			return true
		}
	}
	return false
}

// reportedAmong returns the reported positions from one up to another, in ascending order.
func (m *Model) reportedAmong(s *Space, from, to uint64) (positions []uint64) {
	for pair := range slices.Chunk(m.reported[s.permutationID()].GetBounds(), 2) {
		for pos := max(from, pair[0]); pos < min(to, pair[1]); pos++ {
			positions = append(positions, pos)
		}
	}
	return positions
}

// burnReported burns the reported positions that are free or returned, and returns their number.
func (m *Model) burnReported(s *Space) (count uint64) {
	positions := m.reportedAmong(s, 0, s.Perm.Size())
	if len(positions) == 0 {
		return 0
	}

	end := positions[len(positions)-1] + 1
	s.generateUpTo(end)
	s.rowOf.grow(end)
	for ; s.Row.LeasedTo < end; s.Row.LeasedTo++ {
		s.skipped = append(s.skipped, s.Row.LeasedTo)
	}
	s.skipped = slices.DeleteFunc(s.skipped, func(pos uint64) bool {
		_, isReported := slices.BinarySearch(positions, pos)
		return isReported
	})
	s.Row.Skipped = uint64(len(s.skipped))

	m.newRow(s, pb.Purpose_BLOCKED)
	for _, pos := range positions {
		if u := s.Used(pos); u == nil || u.Purpose == pb.Purpose_RETURNED {
			s.leaveQuarantine(pos)
			s.set(pos)
			count++
		}
	}

	m.tallyOf(s).Burned += count
	s.unseal()
	return count
}

// burnPosition burns a position that is not in quarantine.
func (m *Model) burnPosition(s *Space, pos uint64) {
	m.newRow(s, pb.Purpose_BLOCKED)
	s.set(pos)
	m.tallyOf(s).Burned++
}

// leaveQuarantine cuts a position out of its returned run, if it has one.
func (s *Space) leaveQuarantine(pos uint64) {
	at := slices.IndexFunc(s.returned, func(run returnedRun) bool { return run.from <= pos && pos < run.to })
	if at < 0 {
		return
	}

	run := s.returned[at]
	s.returned = slices.Delete(s.returned, at, at+1)
	s.Row.Returned--
	for _, rest := range []returnedRun{{run.until, run.from, pos}, {run.until, pos + 1, run.to}} {
		if rest.from < rest.to {
			s.returned = insert(s.returned, rest, returnedRun.compare)
		}
	}
}

// restoreReported keeps the reported keys of both the cluster and the backup. If the cluster has reported
// keys for a tier that it adopts from the backup, that tier searches for aliases again.
func (m *Model) restoreReported(b *backup, adopts bool) {
	for _, s := range m.Spaces {
		if adopts && m.reported[s.permutationID()] != nil {
			s.Row.ClaimFrom = claimStart(s.Row)
		}
	}
	for _, keys := range b.reported {
		m.addReported(keys)
	}
}

func (l *loader) reportedKeys() error {
	row := &pb.ForeignKeys{}
	return each(l.rows, store.ForeignKeys, row, func(key, _ []byte) error {
		l.reported[string(key)] = proto.CloneOf(row)
		return nil
	})
}
