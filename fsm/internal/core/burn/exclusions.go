package burn

import (
	"math/bits"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// aboveExclusions raises mark, the position below which keys are burned, to allow for excluded
// keys. The caller has counted one position for each key that may have been issued. But leases pass
// over excluded keys, and so get further. The result may lie beyond the end of row's length.
//
// The permutation spreads excluded keys evenly, so the distance from the high-water mark to mark
// grows by their share. Adding their whole number, as for aliases, would burn all of a key space
// that is half excluded.
func aboveExclusions(mark uint64, row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	size := spacerow.Space(row).Size()
	issuable := size - min(size, excludedIn(row, rows))
	if issuable == size {
		return mark
	}

	keysToBurn := mark - row.HighWaterMark
	ungeneratedKeys := mulDiv(size-row.HighWaterMark, issuable, size)
	if keysToBurn >= ungeneratedKeys {
		// The rest lies in the next length.
		return size + (keysToBurn - ungeneratedKeys)
	}
	return row.HighWaterMark + mulDiv(keysToBurn, size, issuable)
}

// excludedIn returns the number of excluded keys of a length. rows are those of all key spaces.
func excludedIn(row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	return exclusionsIn(row, rows).GetRows()
}

// exclusionsIn returns the counts of a length's excluded keys, or nil if it has none.
func exclusionsIn(row *pb.Keyspace, rows []*pb.Keyspace) *pb.Exclusions {
	// The row of a key space's first length has the counters (Tally) for all its lengths.
	for _, first := range rows {
		if first.Name == row.Name {
			return tally.Exclusions(first.Tally, int(row.Length-first.Length))
		}
	}
	return nil
}

// mulDiv returns a*b/c, which must fit in 64 bits.
func mulDiv(a, b, c uint64) uint64 {
	high, low := bits.Mul64(a, b)
	quotient, _ := bits.Div64(high, low, c)
	return quotient
}
