package burn

import (
	"math"
	"math/bits"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Excluded scans the table excluded_keys. It is nil in an estimate, which knows only how many keys
// are excluded, and in command sets before PassedKeys.
type Excluded schema.ScanFunc

// pass returns where a lease would end that starts at run.From, grants run.Len() keys, and passes
// over the excluded keys of row's tier. The result may lie beyond the end of the tier. For example,
// if the positions 100 to 599 are excluded, the run from 50 to 150 ends at 650.
func (x Excluded) pass(run keyspace.Run, row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	if x == nil || run.Len() == 0 {
		return run.To
	}

	first := firstTier(row, rows)
	rest := keyspace.Run{From: run.From, To: spacerow.Space(row).Size()}
	schema.ScanExcluded(schema.ScanFunc(x), first.Id, int(row.Length-first.Length), rest, func(pos uint64) bool {
		if pos >= run.To {
			return false
		}
		run.To = min(run.To, math.MaxUint64-1) + 1
		return true
	})
	return run.To
}

// aboveExclusions raises mark, the position below which keys are burned, to allow for excluded
// keys. The caller has counted one position for each key that may have been issued. But leases pass
// over excluded keys, and so get further. The result may lie beyond the end of row's length.
//
// aboveExclusions needs only the number of excluded keys. It assumes that they are spread evenly, as
// the keys of another system are, and so extends the distance to mark by their share. That is too
// little for keys that this key space has issued itself, because those lie side by side.
func aboveExclusions(limit uint64, row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	size := spacerow.Space(row).Size()
	issuable := size - min(size, excludedIn(row, rows))
	if issuable == size {
		return limit
	}

	keysToBurn := limit - row.HighWaterMark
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
	first := firstTier(row, rows)
	return tally.Exclusions(first.Tally, int(row.Length-first.Length))
}

// firstTier returns the row with the shortest keys of row's key space. rows must have one of its rows.
func firstTier(row *pb.Keyspace, rows []*pb.Keyspace) *pb.Keyspace {
	return rows[slices.IndexFunc(rows, func(other *pb.Keyspace) bool { return other.Name == row.Name })]
}

// mulDiv returns a*b/c, which must fit in 64 bits.
func mulDiv(a, b, c uint64) uint64 {
	high, low := bits.Mul64(a, b)
	quotient, _ := bits.Div64(high, low, c)
	return quotient
}
