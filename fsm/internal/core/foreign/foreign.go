// Package foreign describes the keys that the losing side of a split brain may have issued. It is
// pure arithmetic on the rows of the table foreign_keys.
//
// A row has the runs of positions that losers have reported for one permutation. Reports and
// restores only add to it, so neither their order nor their number matters. A row does not depend
// on a key space: it stays if the cluster has no such length yet, or no longer.
//
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable] burns the positions.
package foreign

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const idSize = 16

// ID returns the key of a length's row. It is the same for two lengths if they have the same keys
// at the same positions, whatever they are called, and whether they were created or have grown.
func ID(length *pb.Keyspace) []byte {
	mac := hmac.New(sha256.New, length.PermutationKey)
	fmt.Fprintf(mac, "%s %s %d %t %t", length.Alphabet, length.Prefix, length.Length, length.Check, length.NoLeadingZero)
	return mac.Sum(nil)[:idSize]
}

// New returns the row for some positions of a length. If they form more than maxRuns runs, it
// closes the narrowest gaps. runs must not be empty.
func New(length *pb.Keyspace, runs []keyspace.Run, maxRuns int) *pb.ForeignKeys {
	bounds := boundsOf(runs)
	first, last := bounds[0], bounds[len(bounds)-1]

	gaps := slices.Collect(slices.Chunk(bounds[1:len(bounds)-1], 2))
	slices.SortStableFunc(gaps, func(a, b []uint64) int { return cmp.Compare(b[1]-b[0], a[1]-a[0]) })
	widest := gaps[:min(len(gaps), maxRuns-1)]

	bounds = append(slices.Concat(widest...), first, last)
	slices.Sort(bounds)
	return &pb.ForeignKeys{Permutation: ID(length), Keyspace: length.Name, Bounds: bounds}
}

// IsValid reports whether a row has the form that the other functions expect.
func IsValid(row *pb.ForeignKeys) bool {
	return len(row.GetPermutation()) == idSize && len(row.Bounds)%2 == 0 && slices.IsSorted(row.Bounds)
}

// Add adds the positions of other to row.
func Add(row, other *pb.ForeignKeys) {
	row.Bounds = boundsOf(append(Runs(row), Runs(other)...))
}

// Runs returns the positions of a row in ascending order.
func Runs(row *pb.ForeignKeys) (runs []keyspace.Run) {
	for pair := range slices.Chunk(row.Bounds, 2) {
		runs = append(runs, keyspace.Run{From: pair[0], To: pair[1]})
	}
	return runs
}

// boundsOf sorts the runs, and joins those that touch or overlap.
func boundsOf(runs []keyspace.Run) (bounds []uint64) {
	slices.SortFunc(runs, func(a, b keyspace.Run) int { return cmp.Compare(a.From, b.From) })
	for _, run := range runs {
		if last := len(bounds) - 1; last > 0 && run.From <= bounds[last] {
			bounds[last] = max(bounds[last], run.To)
		} else if run.Len() > 0 {
			bounds = append(bounds, run.From, run.To)
		}
	}
	return bounds
}

// Split divides a run into its parts inside and outside of others, which are in ascending order.
func Split(run keyspace.Run, others []keyspace.Run) (inside, outside []keyspace.Run) {
	first, _ := slices.BinarySearchFunc(others, run.From+1, func(other keyspace.Run, end uint64) int {
		return cmp.Compare(other.To, end)
	})

	for _, other := range others[first:] {
		part := keyspace.Run{From: max(run.From, other.From), To: min(run.To, other.To)}
		if part.Len() == 0 {
			break
		}
		if run.From < part.From {
			outside = append(outside, keyspace.Run{From: run.From, To: part.From})
		}
		inside = append(inside, part)
		run.From = part.To
	}

	if run.Len() > 0 {
		outside = append(outside, run)
	}
	return inside, outside
}
