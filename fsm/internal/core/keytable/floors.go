package keytable

import (
	"fmt"
	"math"

	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// raiseFloor burns the keys below a floor in an existing key space. Keys that were issued can
// still be bound to links, but never become unused again. The leader empties its buffers before
// it proposes this. grow says whether the key space may grow after the command.
func (t *Tables) raiseFloor(lengths []*space, floor uint64, grow bool) *pb.Result {
	last := lengths[len(lengths)-1]
	floor, refused := t.effectiveFloor(lengths[0].row, last.row, floor, grow)
	if refused != nil {
		return refused
	}

	t.recordAliases(last)
	for _, s := range lengths {
		below := min(floor, s.perm.Size())
		t.burnBelow(s, below)
		floor -= below
	}

	last.row.NextBurned = max(last.row.NextBurned, floor)
	last.dirty = true
	return nil
}

// refuseFloor refuses a floor that would leave a key space without keys. last is the row of its
// last length.
func (t *Tables) refuseFloor(last *pb.Keyspace, floor uint64, grow bool) *pb.Result {
	before, _ := spacerow.Offset(last, rowsOf(t.spaces))
	if size := before + spacerow.Space(last).Size(); floor >= size && !grow {
		return refusal.New(pb.Code_INVALID_KEYSPACE, "the floor %d leaves nothing of %d positions, and the key space is not to grow", floor, size)
	}
	named := burn.Floors{Named: []*pb.Floor{{Keyspace: last.Name, Position: floor}}}
	refused := named.RefuseUnreachable(last, rowsOf(t.spaces))
	if refused != nil {
		refused.Code = pb.Code_INVALID_KEYSPACE
	}
	return refused
}

// effectiveFloor returns the position up to which a floor burns, or a refusal. A floor only
// counts issued keys, so this adds the aliases, and the positions that jumps in lost log
// entries may have skipped. first and last are the rows of the key space's first and last
// length.
func (t *Tables) effectiveFloor(first, last *pb.Keyspace, floor uint64, grow bool) (uint64, *pb.Result) {
	refused := t.refuseFloor(last, floor, grow)
	if refused != nil || floor == 0 {
		return floor, refused
	}

	raised := floor
	if t.tx.Uses(cmdset.CoveredAliases) {
		raised = burn.AboveAliases(floor, last.Name, burn.WithFloorAliases(rowsOf(t.lengths[last.Name])...))
	}
	if lostlog.Losses(t.tx.State.Recoveries).Jumps {
		raised = burn.AboveJumps(raised, first)
	}
	if refused = t.refuseFloor(last, raised, grow); refused != nil {
		refused.Detail += fmt.Sprintf("; it includes %d positions that lost leaders may have skipped", raised-floor)
	}

	return raised, refused
}

// recordAliases saves the number of aliases above the high-water mark. Call it before a floor
// or a margin raises the mark: afterwards, the counters no longer tell these aliases from other
// used positions.
func (t *Tables) recordAliases(s *space) {
	if t.tx.Uses(cmdset.CoveredAliases) {
		s.row.FloorAliases = burn.FloorAliases(s.row)
	}
}

// coverAliases extends the burned range of a length whose aliases were unknown when it was
// burned. It burns one more position for each alias found in that range. The length must have
// no unused positions.
func (t *Tables) coverAliases(s *space, found []uint64) {
	row, size := s.row, s.perm.Size()
	// A search finds an alias once in each domain, and a restore may repeat the search.
	row.FloorAliases = min(row.FloorAliases+uint64(len(found)), row.Used)
	var more uint64
	for _, pos := range found {
		if pos < row.HighWaterMark {
			more++
		}
	}

	for more > 0 && row.HighWaterMark < size {
		run := keyspace.Run{From: row.HighWaterMark, To: min(row.HighWaterMark+more, size)}
		for _, gap := range t.used(s).Gaps(run) {
			t.used(s).Insert(gap, t.newUsed(pb.Purpose_BLOCKED))
			t.countBurned(s, gap)
			more -= gap.Len()
		}
		row.HighWaterMark, row.LeasedTo = run.To, run.To
		burn.SpillOver(row, run.To, burn.AdoptedMargin(true).WithJumps(true))
	}

	row.NextBurned += more
}

// burnBelow blocks the positions below floor that are not used, and all that are in quarantine.
func (t *Tables) burnBelow(s *space, floor uint64) {
	if floor <= s.row.Floor {
		return
	}

	blocked, below := t.newUsed(pb.Purpose_BLOCKED), keyspace.Run{To: floor}
	t.burnQuarantine(s, blocked)
	t.generateUpTo(s, floor)
	t.unskip(s, below)
	for _, run := range t.unused(s).TakeIn(below, math.MaxUint64, math.MaxInt) {
		t.expect(t.used(s).Insert(run, blocked), s, run, "unused, and used too")
		s.row.Unused -= run.Len()
		t.countBurned(s, run)
	}

	s.row.Floor, s.row.LeasedTo = floor, max(s.row.LeasedTo, floor)
	s.dirty = true
}
