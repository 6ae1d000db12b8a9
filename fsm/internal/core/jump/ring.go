package jump

import (
	"iter"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Ring is the positions at which a jump can land: the lowest [Range] free ones.
type Ring struct {
	Size     uint64 // of the key space
	Frontier uint64 // all positions from this one on are free
	Free     uint64 // number of free positions below Frontier
	// Runs returns the free positions below Frontier from a position on, in ascending order.
	Runs func(from uint64) iter.Seq[keyspace.Run]
	// MaxRuns limits each of the two walks through Runs that a jump makes. 0 is no limit.
	MaxRuns int
}

// Land returns the position that is distance positions of the ring after from, which must not be above Frontier.
// If from is above the ring, the distance counts from the ring's start. An empty ring returns from.
// If a walk would exceed MaxRuns, Land returns another position of the ring, which also depends on distance.
func (r Ring) Land(from, distance uint64) uint64 {
	free := r.Free + (r.Size - r.Frontier)
	length := min(Range(r.Size), free)
	if length == 0 {
		return from
	}
	distance %= length
	beyond := free - length // free positions above the ring
	counted, ok := r.count(from, distance+beyond+1)
	if !ok {
		return r.anywhere(distance, length)
	}
	rest, read := distance, 0
	if ahead := max(counted, beyond) - beyond; ahead <= distance {
		from, rest = 0, distance-ahead
	}
	for run := range r.Runs(from) {
		if read++; r.exceeds(read) {
			return r.anywhere(distance, length)
		}
		if rest < run.Len() {
			return run.From + rest
		}
		rest -= run.Len()
	}
	return r.Frontier + rest
}

// anywhere returns a position that is known to be within a ring of this length without a walk. It prefers one above
// Frontier, where all are free. Otherwise it spreads the distances over the length positions from the lowest free one
// on. Those need not be free, but no more than length are.
func (r Ring) anywhere(distance, length uint64) uint64 {
	if r.Free+distance >= length {
		for lowest := range r.Runs(0) {
			return lowest.From + 2*perRound*distance%length // short distances differ by only half a step
		}
	}
	return r.Frontier + distance
}

func (r Ring) exceeds(runs int) bool { return r.MaxRuns > 0 && runs > r.MaxRuns }

// count returns the number of free positions from a position on. It stops counting when it has enough, and
// fails if that exceeds MaxRuns.
func (r Ring) count(from, enough uint64) (n uint64, ok bool) {
	n, read := r.Size-r.Frontier, 0
	for run := range r.Runs(from) {
		if read++; r.exceeds(read) {
			return 0, false
		}
		if n += run.Len(); n >= enough {
			break
		}
	}
	return n, true
}
