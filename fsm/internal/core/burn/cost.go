package burn

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Cost is what a restore or a recovery costs a key space.
type Cost struct {
	Keyspace     string
	Burned, Left uint64 // numbers of keys in what has been its last length

	Ends      bool   // it has keys now, but none afterwards, and cannot grow
	GrowsTo   uint32 // the length with which it continues, if that is a new one
	GrownLeft uint64 // number of keys that are left in that length
}

// Costs estimates what a recovery, or the restore of another cluster's backup, burns with these
// floors. rows are the key spaces of the survivor or of the backup.
func (f Floors) Costs(rows []*pb.Keyspace) []Cost {
	burned := WithFloorAliases(rows...)
	var lastID uint32
	for _, row := range rows {
		lastID = max(lastID, row.Id)
	}

	for i := 0; i < len(burned); i++ { // growth adds rows
		row := burned[i]
		if _, last := spacerow.Offset(row, burned); !last {
			continue
		}
		size := spacerow.Space(row).Size()
		mark, _ := f.Mark(row, burned, AdoptedMargin(true).WithJumps(true), true, cmdset.Newest)
		if next, refused := NextLength(row, burned); mark >= size && refused == nil {
			lastID++
			next.Id = lastID
			burned = append(burned, next)
		}
		row.HighWaterMark, row.Unused = min(mark, size), 0
	}
	return Compare(rows, burned)
}

// Compare returns the cost for each key space of before. after has the same rows with their new
// high-water marks and numbers of unused keys, and the lengths that are added.
func Compare(before, after []*pb.Keyspace) (costs []Cost) {
	for _, row := range before {
		if _, last := spacerow.Offset(row, before); !last {
			continue
		}
		lengths := slices.DeleteFunc(slices.Clone(after), func(other *pb.Keyspace) bool {
			return other.Name != row.Name || other.Length < row.Length
		})

		had, left := keysLeft(row, after), keysLeft(lengths[0], after)
		cost := Cost{Keyspace: row.Name, Burned: had - left, Left: left}
		longest := lengths[len(lengths)-1]
		if len(lengths) > 1 {
			cost.GrowsTo, cost.GrownLeft = longest.Length, keysLeft(longest, after)
		}
		cost.Ends = had+row.Buffered > 0 && left+cost.GrownLeft == 0
		costs = append(costs, cost)
	}
	return costs
}

// keysLeft returns the number of keys of a length that are unused or not generated yet, without
// the share of excluded ones. rows are those of all key spaces.
func keysLeft(row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	size := spacerow.Space(row).Size()
	issuable := size - min(size, excludedIn(row, rows))
	return mulDiv(size-row.HighWaterMark+row.Unused, issuable, size)
}
