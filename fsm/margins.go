package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/jump"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// autoMargin is the number of keys that a lost log may have leased if the floor is automatic.
const autoMargin = 1_000_000_000

// margin is the number of positions burned above the high-water mark, but at most 1/share of a key space.
type margin struct {
	positions, share uint64
	jumps            bool // plus all that jumps can skip
}

func (m margin) of(size uint64) uint64 {
	keys := min(m.positions, size/m.share)
	if m.jumps {
		return keys + jump.Range(size)
	}
	return keys
}

// adoptedMargin returns the margin for key spaces from which another cluster, or a lost part of the log, may
// have issued more keys. If key spaces can grow, leaders generate a hundredth of a small one at a time. A
// tenth leaves room for several of these steps and for the largest request.
func adoptedMargin(grow bool) margin {
	if grow {
		return margin{positions: adoptMargin, share: marginShare / 10}
	}
	return margin{positions: adoptMargin, share: marginShare}
}

func (m margin) withJumps(jumps bool) margin {
	m.jumps = jumps
	return m
}

// widened returns the margin that replaces m if the floor is automatic.
func (m margin) widened(auto bool) margin {
	if auto {
		m.positions, m.share = autoMargin, marginShare/10
	}
	return m
}

// mark returns the position up to which the last length of a key space is burned, which may lie beyond its end,
// and the margin that applies. The shorter lengths have before positions. jumps says whether leases jump.
func (f Floors) mark(row *pb.Keyspace, before uint64, m margin, jumps bool) (uint64, margin) {
	if f.isAuto(row.Name) {
		m = m.widened(true).withJumps(jumps)
	}
	mark := row.HighWaterMark + m.of(spaceOf(row).Size())
	if floor, _ := f.Of(row.Name); floor > before && jumps {
		mark = max(mark, aboveJumps(floor-before, row))
	} else if floor > before {
		mark = max(mark, floor-before)
	}
	return mark, m
}

// FloorCost is what the loss of a log costs a key space.
type FloorCost struct {
	Keyspace     string
	Burned, Left uint64 // keys of its last length
}

// Costs estimates what a recovery, or the restore of another cluster's backup, burns with these floors. rows are
// the key spaces of the survivor or of the backup.
func (f Floors) Costs(rows []*pb.Keyspace) (costs []FloorCost) {
	for _, row := range rows {
		if before, last := placeOf(row, rows); last {
			size := spaceOf(row).Size()
			mark, _ := f.mark(row, before, adoptedMargin(true).withJumps(true), true)
			mark = min(mark, size)
			costs = append(costs, FloorCost{row.Name, mark - row.HighWaterMark + row.Unused, size - mark})
		}
	}
	return costs
}
