package keytable

import (
	"math"

	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Recover burns all keys that are unused, or that the lost nodes may have generated. It returns
// a report for each length.
func (t *Tables) Recover(op *pb.RecoverCluster) (reports []*pb.RestoredKeyspace) {
	for i := 0; i < len(t.spaces); i++ { // recoveryMark may add lengths to t.spaces
		s := t.spaces[i]
		restored := t.burnUnused(s, t.recoveryMark(s, op))
		if op.Grow {
			restored.Length = s.row.Length
		}
		reports = append(reports, restored)
	}
	return reports
}

// recoveryMark returns the position below which keys may have been issued. If that covers the
// whole length and op.Grow is set, it tries to add the next length. If none is added, the row
// records where the next length must start.
func (t *Tables) recoveryMark(s *space, op *pb.RecoverCluster) uint64 {
	size, mark := s.perm.Size(), s.row.HighWaterMark
	if _, last := spacerow.Offset(s.row, rowsOf(t.spaces)); !last {
		return mark
	}

	t.recordAliases(s)
	floors := burn.Floors{Others: op.Floor, Named: op.Floors, Auto: op.AutoFloor}
	mark, margin := floors.Mark(s.row, rowsOf(t.spaces), burn.AdoptedMargin(op.Grow).WithJumps(op.Jumps), op.Jumps, cmdset.Of(t.tx.State))
	grown := false
	if mark >= size && op.Grow {
		_, refused := t.grow(s)
		grown = refused == nil
	}
	if !grown && t.tx.Uses(cmdset.Recoveries) {
		burn.SpillOver(s.row, mark, margin)
	}

	return min(mark, size)
}

// burnUnused blocks every position below mark that is not used, and the returned ones
// that are still in quarantine.
func (t *Tables) burnUnused(s *space, mark uint64) *pb.RestoredKeyspace {
	known, before := s.row.HighWaterMark, s.row.Used
	blocked := t.newUsed(pb.Purpose_BLOCKED)
	t.burnQuarantine(s, blocked)
	t.unused(s).Take(s.row.Unused, math.MaxInt)
	t.unskip(s, keyspace.Run{To: mark})
	for _, gap := range t.used(s).Gaps(keyspace.Run{To: mark}) {
		t.used(s).Insert(gap, blocked)
		t.countBurned(s, gap)
	}

	s.row.HighWaterMark = mark
	s.row.LeasedTo = mark
	s.row.Unused = 0
	spacerow.EndSeal(s.row)
	s.row.Lost += s.row.Buffered
	s.row.Buffered = 0
	s.dirty = true
	return &pb.RestoredKeyspace{
		Name:          s.row.Name,
		HighWaterMark: mark,
		Burned:        s.row.Used - before,
		Margin:        mark - known,
		Left:          s.perm.Size() - mark,
	}
}

// BurnBeyondUsedUp runs at the upgrade to version 3. For each exhausted key space, it burns the
// start of the next length. Lost entries may have issued keys there, and older recoveries did
// not record that.
func (t *Tables) BurnBeyondUsedUp() {
	for _, lengths := range t.lengths {
		if s := lengths[len(lengths)-1]; s.row.HighWaterMark == s.perm.Size() {
			burn.SpillOver(s.row, s.row.HighWaterMark, burn.AdoptedMargin(true))
			s.dirty = true
		}
	}
}
