// Package reported keeps track of the keys that the losing side of a split brain may have issued. In a split
// brain, two groups of nodes both act as the cluster, until one group stops. That group reports its keys, so
// that the surviving group does not issue them again.
//
// For example, an admin runs a recovery on n3 by mistake, while the other nodes still run. n3 now acts as a
// cluster of its own. It skips a safety margin of keys, as after every recovery, and then issues 1,000 keys. When
// n3 stops, it reports the keys that it has reserved since the split, and the surviving group marks those keys as
// used for good.
//
// n3 does not report its margin, or the free keys below the margin, so the surviving group can still issue those.
// The exception is a split in which both groups were started by a recovery. The losing group then reports its
// margin too.
//
// The reported keys are stored in the table foreign_keys, as ranges of positions (a position is a key's
// number). There is one row for each key space and key length. This package only computes the rows. Package
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable] marks the positions as used.
//
// Reports and restores only ever add positions to a row, so their order does not matter, and repeating one is
// harmless. The cluster keeps a row even for a key space or key length that it does not have, because it may
// add that key space or length later.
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

// ID returns the id of a row in the table foreign_keys. That row lists the keys of one length that the other side
// of a split brain may have issued. The argument tier is the key space's row for that length.
//
// The row lists keys by number, so the ID depends only on what turns a number into a key: the key format and
// the secret that shuffles the keys. The two sides thus find the same row for the same keys, even if their key
// spaces have different names or started at different key lengths.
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
