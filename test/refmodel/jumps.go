package refmodel

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	maxJump        = 1_000_000_000
	jumpsPerRound  = 50
	maxJumpAliases = 2048
	maxJumpRuns    = 4096
	autoMargin     = 1_000_000_000
)

// jumpRange returns how many positions may be skipped at a time.
func jumpRange(size uint64) uint64 { return jumpsPerRound * min(size/1000, maxJump) }

// jump moves the cursor if the random number is a new one.
func (s *Space) jump(random, term uint64, version uint32) {
	row, size := s.Row, s.Perm.Size()
	if random == 0 {
		return
	}

	row.JumpTerm = term
	if random == row.Jump {
		return
	}
	if row.Jump == 0 {
		row.Reached = row.LeasedTo
	}

	row.Jump = random
	most := min(size/1000, maxJump)
	least := most / 2
	if version >= 12 {
		most = jumpRange(size) - least
	}
	if aliases := row.Unused + row.Used - row.HighWaterMark; aliases > maxJumpAliases {
		most = min(most, (size-row.HighWaterMark)/aliases*maxJumpAliases)
		least = min(least, most/2)
	}

	if ring := s.ring(version); len(ring) > 0 {
		at, _ := slices.BinarySearch(ring, row.Reached)
		length := uint64(len(ring))
		distance := (least + random%(most-least+1)) % length
		start, passed := row.Reached, distance
		if uint64(at)+distance >= length {
			start, passed = 0, (uint64(at)+distance)%length
		}

		fits := row.Unused+distance < length
		switch {
		case version < 8 ||
			s.fewRuns(start, passed+1) && (fits || s.fewRuns(row.Reached, row.Unused+distance+1-length)):
			row.Reached = ring[(uint64(at)+distance)%length]
		case fits:
			row.Reached = row.HighWaterMark + distance
		default:
			row.Reached = ring[0] + 2*jumpsPerRound*distance%length
		}
	}

	row.Cursor = row.Reached
	s.generateUpTo(row.Cursor)
	s.rowOf.grow(row.Cursor)
	for ; row.LeasedTo < row.Cursor; row.LeasedTo++ {
		s.skipped = append(s.skipped, row.LeasedTo)
	}
	row.Skipped = uint64(len(s.skipped))
}

// fewRuns reports whether a jump may read the next count unused positions.
func (s *Space) fewRuns(from, count uint64) bool {
	runs := 0
	for pos := from; count > 0 && pos < s.Row.HighWaterMark; pos++ {
		if s.Unused(pos) {
			count--
			if pos == from || !s.Unused(pos-1) {
				runs++
			}
		}
	}
	return runs <= maxJumpRuns
}

// ring returns the positions at which a jump can land: the lowest positions that are unused or not generated
// yet. In command set 7, it returns the lowest positions that were never leased.
func (s *Space) ring(version uint32) []uint64 {
	size, most := s.Perm.Size(), int(jumpRange(s.Perm.Size()))
	ring, pos := make([]uint64, 0, most), s.first
	if version < 8 {
		ring, pos = append(ring, s.skipped...), s.Row.LeasedTo
	}
	for ; pos < size && len(ring) < most; pos++ {
		if version < 8 || pos >= s.Row.HighWaterMark || s.rowOf.get(pos) == 0 {
			ring = append(ring, pos)
		}
	}
	return ring
}

func (s *Space) generateUpTo(mark uint64) {
	for ; s.Row.HighWaterMark < mark; s.Row.HighWaterMark++ {
		if s.Used(s.Row.HighWaterMark) == nil {
			s.Row.Unused++
		}
	}
}

// unskip removes the positions from one up to another from the skipped ones.
func (s *Space) unskip(from, to uint64) {
	s.skipped = slices.DeleteFunc(s.skipped, func(pos uint64) bool { return from <= pos && pos < to })
	s.Row.Skipped = uint64(len(s.skipped))
}

// take assigns up to count unused positions to the latest row, and returns them in ascending order.
func (s *Space) take(count uint64) (taken []uint64) {
	row, runs := s.Row, 0
	pass := func() (short bool) {
		before := len(taken)
		for s.first < row.HighWaterMark && !s.Unused(s.first) {
			s.first++
		}

		for pos := max(s.first, row.Cursor); uint64(len(taken)) < count && pos < row.HighWaterMark; pos++ {
			if !s.Unused(pos) {
				continue
			}
			if len(taken) == before || taken[len(taken)-1] != pos-1 {
				if runs == maxLeaseRuns {
					break
				}
				runs++
			}
			s.set(pos)
			taken = append(taken, pos)
		}

		if len(taken) > before {
			end := taken[len(taken)-1] + 1
			s.unskip(taken[before], end)
			row.LeasedTo = max(row.LeasedTo, end)
			if row.Jump != 0 {
				row.Reached = max(row.Reached, end)
			}
		}
		return uint64(len(taken)) < count && runs < maxLeaseRuns && row.Cursor > 0
	}
	if pass() {
		s.generateUpTo(row.HighWaterMark + s.generatable(max(count-uint64(len(taken)), min(10_000_000, s.Perm.Size()/100))))
		if pass() && (row.HighWaterMark == s.Perm.Size() || len(taken) == 0) {
			row.Cursor, row.Reached = 0, 0
			pass()
		}
	}

	slices.Sort(taken)
	return taken
}

// aboveJumps raises a floor by the number of positions that jumps can skip in the tier in which the floor
// lies. The floor counts from the start of s.
func (s *Space) aboveJumps(floor uint64) uint64 {
	form := SpaceOf(s.Row)
	for end := form.Size(); floor > end; end += form.Size() {
		form.Length++
	}
	return floor + jumpRange(form.Size())
}

// aliasesAhead returns the number of aliases that a margin or a floor has to cover.
func (m *Model) aliasesAhead(row *pb.Keyspace) uint64 {
	if !m.since(8) || row.Unused+row.Used < row.HighWaterMark {
		return 0
	}
	return row.Unused + row.Used - row.HighWaterMark
}

// floorAliases returns the number of aliases that floors add for these tiers.
func floorAliases(all []*Space) (n uint64) {
	for _, s := range all {
		n += s.Row.FloorAliases
	}
	return n
}

// burnOneMore burns the first free position above the burn limit, which may be in the next tier.
func (m *Model) burnOneMore(s *Space) {
	for row := s.Row; row.HighWaterMark < s.Perm.Size(); {
		pos := row.HighWaterMark
		s.generateUpTo(pos + 1)
		row.LeasedTo = pos + 1
		s.burnNext(pos+1, margin{adoptMargin, widened(true), true})
		if s.Used(pos) == nil {
			m.newRow(s, pb.Purpose_BLOCKED)
			s.set(pos)
			m.tallyOf(s).Burned++
			return
		}
	}
	s.Row.NextBurned++
}

// raiseFloor burns the keys below a floor. It returns false if that would leave none.
func (m *Model) raiseFloor(all []*Space, floor uint64, grows bool) bool {
	var size uint64
	for _, s := range all {
		size += s.Perm.Size()
	}

	tooHigh := func() bool { return floor >= size && (!grows || beyondAll(floor, all, m.Spaces)) }
	last := all[len(all)-1].Row
	aliases := max(last.FloorAliases, m.aliasesAhead(last))
	floor += min(floorAliases(all[:len(all)-1])+aliases, math.MaxUint64-floor)
	if !tooHigh() && losses(m.State.Recoveries).Jumps {
		floor = all[0].aboveJumps(floor)
	}
	if tooHigh() {
		return false
	}

	m.burnBelow(all, floor)
	return true
}

// burnBelow burns the keys below a position, and returns their number.
func (m *Model) burnBelow(all []*Space, floor uint64) uint64 {
	last := all[len(all)-1].Row
	aliases := max(last.FloorAliases, m.aliasesAhead(last))
	before := kept(all) + last.NextBurned

	for _, s := range all {
		below := min(floor, s.Perm.Size())
		floor -= below
		if below > s.Row.Floor {
			s.generateUpTo(below)
			m.block(s, below)
			s.Row.Floor, s.Row.LeasedTo = below, max(s.Row.LeasedTo, below)
		}
	}

	last.NextBurned, last.FloorAliases = max(last.NextBurned, floor), aliases
	return kept(all) + last.NextBurned - before
}

// block burns the unused and the returned positions below mark. Before command set 15, it burns all
// returned ones.
func (m *Model) block(s *Space, mark uint64) {
	before := kept([]*Space{s})
	m.newRow(s, pb.Purpose_BLOCKED)

	var spared []returnedRun
	for _, run := range s.returned {
		for ; run.from < run.to && (run.from < mark || !m.since(15)); run.from++ {
			s.set(run.from)
			s.Row.Returned--
		}
		if run.from < run.to {
			spared = append(spared, run)
		}
	}
	s.returned = spared

	s.setUnused(mark)
	s.unskip(0, mark)
	m.tallyOf(s).Burned += kept([]*Space{s}) - before
}

// spare frees the positions in burnt that are skipped and unused in own, unless the backup has
// used one of them.
func (burnt *Space) spare(own, backup *Space) {
	spared := slices.DeleteFunc(slices.Clone(own.skipped), func(pos uint64) bool { return own.Used(pos) != nil })
	if slices.ContainsFunc(spared, func(pos uint64) bool { return backup.Used(pos) != nil }) {
		return
	}
	for _, pos := range spared {
		burnt.put(pos, 0)
	}
	burnt.skipped, burnt.Row.Skipped = spared, uint64(len(spared))
}

func (l *loader) skipped() error {
	return each(l.rows, store.SkippedKeys, nil, func(key, value []byte) error {
		s, from, err := l.run(key)
		if err != nil {
			return err
		}
		to := binary.BigEndian.Uint64(value)
		if from >= to || to > s.Row.LeasedTo {
			return fmt.Errorf("a run ends at %d, but leases only came up to %d", to, s.Row.LeasedTo)
		}
		for pos := from; pos < to; pos++ {
			s.skipped = append(s.skipped, pos)
		}
		return nil
	})
}
