package burn

import (
	"slices"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/core/disaster"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A tier is the keys of one length in a key space. The high-water mark is the first position that is not
// generated yet.

// Cost is what a restore or a recovery costs a key space.
type Cost struct {
	Keyspace string
	Burned   uint64 // the number of keys burned in the tier that was the last one, including excluded keys
	Left     uint64 // the number of keys that remain in that tier

	Ends      bool   // it has keys now, but none afterwards, and cannot grow
	GrowsTo   uint32 // the key length with which it continues, if it gets a new tier
	GrownLeft uint64 // the number of keys that are left in that new tier

	Suspended bool   // it issues no keys until an admin resumes it
	CountFrom uint64 // see [CountFrom]
	HasLinks  bool   // its keys can become links
	HasCodes  bool   // it is redeemable
	KeyLength int    // of its longest keys, with prefix and check character
}

// Costs estimates what a recovery, or the restore of another cluster's backup, burns with these
// floors. rows are the key spaces of the survivor or of the backup. Only the recovery of a copy is no disaster.
func (f Floors) Costs(rows []*pb.Keyspace, isDisaster bool) []Cost {
	var suspended map[string]bool
	if isDisaster {
		suspended = disaster.Suspends(rows)
	}

	var lastID uint32
	for _, row := range rows {
		lastID = max(lastID, row.Id)
	}

	// after starts as a copy of the rows, and the loop burns keys in it. A key space that grows
	// adds a row, which the loop must visit too.
	after := WithFloorAliases(rows...)
	for i := 0; i < len(after); i++ {
		row := after[i]
		if _, isLast := spacerow.Offset(row, after); !isLast {
			continue
		}

		// The estimate assumes the newest command set, in which leaders jump and key spaces grow.
		// limit is the position below which all keys are burned.
		const leasesJump = true
		margin := GrowingMargin().Widened(isDisaster).WithJumps(leasesJump)
		limit, _ := f.Limit(row, after, nil, margin, leasesJump, cmdset.Newest)
		var keptUnused uint64
		if suspended[row.Name] {
			floorLimit := f.FloorLimit(row, after, nil, leasesJump)
			limit, keptUnused = disaster.Cap(row, disaster.KeysToKeep(row), limit, floorLimit)
		}

		// If the burn limit uses up this tier, the key space grows if it can.
		size := spacerow.Space(row).Size()
		next, refused := NextTier(row, after, nil)
		if limit >= size && keptUnused == 0 && refused == nil {
			lastID++
			next.Id = lastID
			after = append(after, next)
		}

		// All unused positions lie below the burn limit, so they are burned unless they are kept.
		row.HighWaterMark = min(limit, size)
		row.Unused = keptUnused
	}
	return Compare(rows, after, suspended)
}

// Compare returns, for each key space, how many keys a restore or a recovery burns (discards), and how many keys
// remain.
//
// The arguments before and after hold the rows of all key spaces before and after the burn, one row for each key
// length. In after, the fields HighWaterMark and Unused must reflect the burn. If the burn makes a key space grow
// to longer keys, after must also have the row for the new length. suspended names the key spaces that also stop
// issuing keys (see package disaster).
func Compare(before, after []*pb.Keyspace, suspended map[string]bool) (costs []Cost) {
	for _, row := range before {
		if _, isLast := spacerow.Offset(row, before); isLast {
			cost := costOf(row, before, after)
			cost.Suspended = suspended[row.Name]
			cost.CountFrom = CountFrom(row, before)
			cost.HasLinks = spacerow.HasLinks(row)
			cost.HasCodes = row.Redeemable
			cost.KeyLength = spacerow.Space(row).KeyLength()
			costs = append(costs, cost)
		}
	}
	return costs
}

// costOf returns the cost for one key space. last is the row of its last tier before the burn.
// before and after have the rows of all key spaces.
func costOf(last *pb.Keyspace, before, after []*pb.Keyspace) Cost {
	// tiers[0] is the row of last after the burn. The others are tiers that the burn adds.
	tiers := slices.DeleteFunc(slices.Clone(after), func(other *pb.Keyspace) bool {
		return other.Name != last.Name || other.Length < last.Length
	})

	// As in the counters of a key space, an excluded or returned key that is burned counts as burned.
	free := freePositions(last)
	remaining := min(freePositions(tiers[0]), free)
	had := free - min(free, exclusionsIn(last, before).GetAhead())

	// The permutation spreads the excluded keys evenly over the free positions.
	left := mulDiv(remaining, had, max(free, 1))
	cost := Cost{Keyspace: last.Name, Burned: free - remaining + last.Returned, Left: left}

	if len(tiers) > 1 {
		longest := tiers[len(tiers)-1]
		cost.GrowsTo = longest.Length
		cost.GrownLeft = keysLeft(longest, after)
	}

	// The key space ends if it had keys to issue, and has none afterwards. had omits the keys in
	// the leader's buffer, which the leader could still have issued.
	cost.Ends = had+last.Buffered > 0 && left+cost.GrownLeft == 0
	return cost
}

// keysLeft estimates how many keys of one tier (one key length) can still be issued: the free keys, minus those
// that an admin has excluded (banned). For example, if 1,000 keys are free and a tenth of all keys are excluded,
// the result is 900.
//
// row is the tier's row. rows must include the row of the key space's first tier, because only that row stores
// the counts of excluded keys.
func keysLeft(row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	size := spacerow.Space(row).Size()
	issuable := size - min(size, excludedIn(row, rows))
	return mulDiv(freePositions(row), issuable, size)
}

// freePositions returns the number of a tier's positions that are unused or not generated yet.
func freePositions(row *pb.Keyspace) uint64 {
	return spacerow.Space(row).Size() - row.HighWaterMark + row.Unused
}
