// Package reported describes the keys that the loser of a split brain may have issued. The loser reports
// these keys, so that the winner never issues them too. The package is pure arithmetic on the rows of the
// table foreign_keys ("foreign" is the stored name for reported keys).
//
// A row has the reported ranges of positions for one permutation, that is, for the keys of one length in one
// key space. Reports and restores only add positions to a row, so they can arrive in any order, and more than
// once. A row exists independently of its key space: the winner keeps the row even if it does not have that
// key space or key length, which it may add later.
//
// Package [github.com/kgs-cluster/kgs/fsm/internal/core/keytable] burns the positions.
package reported

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"sort"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// ID returns the key of a tier's row in foreign_keys. (A tier is the keys of one length in a key space.) Two
// tiers get the same ID if they have the same keys at the same positions, even if their names differ, or if
// one was created directly and the other by growth.
func ID(tier *pb.Keyspace) []byte {
	mac := hmac.New(sha256.New, tier.PermutationKey)
	fmt.Fprintf(mac, "%s %s %d %t %t", tier.Alphabet, tier.Prefix, tier.Length, tier.Check, tier.NoLeadingZero)
	return mac.Sum(nil)[:16]
}

// New returns the row for some positions of a tier. If they form more than maxRuns runs, it
// closes the narrowest gaps. runs must not be empty.
func New(tier *pb.Keyspace, runs []keyspace.Run, maxRuns int) *pb.ForeignKeys {
	bounds := boundsOf(runs)
	first, last := bounds[0], bounds[len(bounds)-1]

	gaps := slices.Collect(slices.Chunk(bounds[1:len(bounds)-1], 2))
	slices.SortStableFunc(gaps, func(a, b []uint64) int { return cmp.Compare(b[1]-b[0], a[1]-a[0]) })
	widest := gaps[:min(len(gaps), maxRuns-1)]

	bounds = append(slices.Concat(widest...), first, last)
	slices.Sort(bounds)
	return &pb.ForeignKeys{Permutation: ID(tier), Keyspace: tier.Name, Bounds: bounds}
}

// Add adds the positions of other to row.
func Add(row, other *pb.ForeignKeys) {
	row.Bounds = boundsOf(append(Runs(row), Runs(other)...))
}

// Runs returns the positions of a row in ascending order. Any bounds are valid.
func Runs(row *pb.ForeignKeys) (runs []keyspace.Run) {
	for pair := range slices.Chunk(row.Bounds, 2) {
		runs = append(runs, keyspace.Run{From: pair[0], To: pair[len(pair)-1]})
	}
	return keyspace.Union(runs)
}

func boundsOf(runs []keyspace.Run) (bounds []uint64) {
	for _, run := range keyspace.Union(runs) {
		bounds = append(bounds, run.From, run.To)
	}
	return bounds
}

// Split divides a run into its parts inside and outside of others, which are in ascending order.
func Split(run keyspace.Run, others []keyspace.Run) (inside, outside []keyspace.Run) {
	first := sort.Search(len(others), func(i int) bool { return others[i].To > run.From })
	for _, other := range others[first:] {
		part := keyspace.Run{From: max(run.From, other.From), To: min(run.To, other.To)}
		if part.Len() == 0 {
			break
		}

		outside = keyspace.AppendRun(outside, keyspace.Run{From: run.From, To: part.From})
		inside = append(inside, part)
		run.From = part.To
	}
	return inside, keyspace.AppendRun(outside, run)
}
