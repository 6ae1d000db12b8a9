package fsm

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/members"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// recoverCluster continues the cluster with a single node. The last entries that the other nodes acknowledged
// may be missing on it, and keys may have been issued in them. So all keys that are unused here, or may have
// been generated since, are burned, as after restoring another cluster's backup. Old receipts become invalid,
// because their keys may have been returned and issued to another caller.
//
// After the first check nothing can be refused: no caller waits for the result.
func (m *Machine) recoverCluster(op *pb.RecoverCluster) (*pb.Result, error) {
	if op.Node.GetId() == "" {
		return refusal.New(pb.Code_INVALID, "a recovery needs its node"), nil
	}
	if err := members.RemoveOthers(&m.tx, op.Node); err != nil {
		return nil, err
	}
	if op.Grow {
		m.upgradeTo(cmdset.Growth)
	}
	m.upgradeTo(op.Version) // the only member knows this version
	if m.tx.Uses(cmdset.Recoveries) {
		lostlog.Record(&m.tx, m.tx.State, nil, op.Jumps, op.AutoFloor)
		if err := m.dedup.ForgetTakes(m.tx.Committed); err != nil {
			return nil, err
		}
	}
	m.restorer.AbortAfterRecovery()
	m.webhooks.AnnounceRecovery()
	m.tx.State.ReceiptSecret = nextSecret(m.tx.State.ReceiptSecret)
	m.tx.Unpublished = true
	m.changes.Cut(m.tx.Index) // watchers may have seen a different end of the log
	result := &pb.Restored{Links: m.tx.State.Links}
	for i := 0; i < len(m.spaces); i++ { // burnedTo may add lengths to m.spaces
		s := m.spaces[i]
		restored := m.burnUnused(s, m.burnedTo(s, op))
		if op.Grow {
			restored.Length = s.row.Length
		}
		result.Keyspaces = append(result.Keyspaces, restored)
	}
	return &pb.Result{Restored: result}, nil
}

// nextSecret returns a secret that cannot be derived from receipts.
func nextSecret(secret []byte) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("after a recovery"))
	return mac.Sum(nil)
}

// burnedTo returns the position below which keys may have been issued. If that includes the whole
// key space, the key space grows if op.Grow is set and it may. Otherwise, the row records where
// the next length must start.
func (m *Machine) burnedTo(s *space, op *pb.RecoverCluster) uint64 {
	size, mark := s.perm.Size(), s.row.HighWaterMark
	before, last := spacerow.Place(s.row, rowsOf(m.spaces))
	if !last {
		return mark
	}
	floors := burn.Floors{Others: op.Floor, Named: op.Floors, Auto: op.AutoFloor}
	mark, margin := floors.Mark(s.row, before, burn.AdoptedMargin(op.Grow).WithJumps(op.Jumps), op.Jumps)
	grown := false
	if mark >= size && op.Grow {
		_, refused := m.grow(s)
		grown = refused == nil
	}
	if !grown && m.tx.Uses(cmdset.Recoveries) {
		burn.SpillOver(s.row, mark, margin)
	}
	return min(mark, size)
}

// burnUnused blocks every position below mark that is not used, and the returned ones
// that are still in quarantine.
func (m *Machine) burnUnused(s *space, mark uint64) *pb.RestoredKeyspace {
	known, before := s.row.HighWaterMark, s.row.Used
	blocked := m.blocked()
	m.dropQuarantine(s, blocked)
	m.unused(s).Take(s.row.Unused, math.MaxInt)
	m.unskip(s, keyspace.Run{To: mark})
	for _, gap := range m.used(s).Gaps(keyspace.Run{To: mark}) {
		m.used(s).Insert(gap, blocked)
		s.row.Used += gap.Len()
	}
	s.row.HighWaterMark, s.row.LeasedTo, s.row.Unused = mark, mark, 0
	spacerow.EndSeal(s.row)
	s.row.Lost += s.row.Buffered
	s.row.Buffered = 0
	s.dirty = true
	return &pb.RestoredKeyspace{
		Name: s.row.Name, HighWaterMark: mark, Burned: s.row.Used - before, Margin: mark - known, Left: s.perm.Size() - mark,
	}
}

// blocked returns the used_keys row for positions that the current entry blocks.
func (m *Machine) blocked() *pb.Used {
	return &pb.Used{Purpose: pb.Purpose_BLOCKED, Node: m.tx.Node, Term: m.tx.Term, Index: m.tx.Index, Time: m.tx.State.Clock}
}

// dropQuarantine blocks the returned positions.
func (m *Machine) dropQuarantine(s *space, blocked *pb.Used) {
	var keys [][]byte
	var runs []keyspace.Run
	m.tx.Batch.Scan(store.Quarantine, schema.SpaceKey(s.row.Id), schema.SpaceKey(s.row.Id+1), func(key, value []byte) bool {
		keys = append(keys, slices.Clone(key))
		runs = append(runs, keyspace.Run{From: binary.BigEndian.Uint64(key[12:]), To: binary.BigEndian.Uint64(value)})
		return true
	})
	for i, run := range runs {
		m.tx.Batch.Delete(store.Quarantine, keys[i])
		returned := m.used(s).Cut(run, func(u *pb.Used) bool { return u.Purpose == pb.Purpose_RETURNED })
		m.expect(returned && m.used(s).Insert(run, blocked), s, run, "in quarantine, but not returned")
	}
	s.row.Returned = 0
}
