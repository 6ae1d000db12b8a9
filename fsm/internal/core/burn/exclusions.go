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

// A tier is the keys of one length in a key space. The burn limit is the position below which all free keys
// are burned.

// Excluded scans the table excluded_keys. It is nil in an estimate, which knows only how many keys
// are excluded, and in command sets before PassedKeys.
type Excluded schema.ScanFunc

// pass extends a range of key numbers until it holds run.Len() keys that are not excluded (banned), and returns the
// new end of the range. That is how far kgs gets if it issues that many keys, because it skips excluded keys. For
// example, if the keys numbered 100 to 599 are excluded, pass returns 650 for the range [50, 150).
//
// The argument run is the range, and row describes its tier. The result may exceed the number of keys in that tier.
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

// aboveExclusions raises a burn limit to allow for the keys that an admin has excluded (banned). After a loss of
// data, kgs discards all keys numbered below limit, because they may have been issued. But kgs skips excluded
// keys when it issues keys, so some of the issued keys may have numbers above limit.
//
// The result is an estimate, which assumes that excluded keys are spread evenly. For example, the surviving data
// ends at key number 1,000 (row.HighWaterMark), and limit is 1,100, to cover 100 issued keys. If every second key
// is excluded, those 100 keys take 200 numbers, so the result is 1,200.
//
// The estimate is good if the excluded keys have random numbers, as when the admin excluded the keys of another
// system. It is poor if they have consecutive numbers, as when the admin excluded keys that this key space issued.
// For that case, the caller also uses Excluded.pass, which counts the excluded keys one by one.
//
// The result may exceed the number of keys in row's tier.
func aboveExclusions(limit uint64, row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	size := spacerow.Space(row).Size()
	issuable := size - min(size, excludedIn(row, rows))
	if issuable == size {
		return limit
	}

	keysToBurn := limit - row.HighWaterMark
	ungeneratedKeys := mulDiv(size-row.HighWaterMark, issuable, size)
	if keysToBurn >= ungeneratedKeys {
		// The rest lies in the next tier.
		return size + (keysToBurn - ungeneratedKeys)
	}
	return row.HighWaterMark + mulDiv(keysToBurn, size, issuable)
}

// excludedIn returns the number of excluded keys of a tier. rows are those of all key spaces.
func excludedIn(row *pb.Keyspace, rows []*pb.Keyspace) uint64 {
	return exclusionsIn(row, rows).GetRows()
}

// exclusionsIn returns the counts of a tier's excluded keys, or nil if it has none.
func exclusionsIn(row *pb.Keyspace, rows []*pb.Keyspace) *pb.Exclusions {
	// The row of a key space's first tier has the counters (Tally) for all its tiers.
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
