package jump

import (
	"iter"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Ring is the positions at which a jump can land: the lowest [Range] free ones.
type Ring struct {
	Size     uint64 // number of positions in the key space
	Frontier uint64 // all positions from this one on are free
	Free     uint64 // number of free positions below Frontier
	// Runs returns the free positions in [from, Frontier), in ascending order.
	Runs func(from uint64) iter.Seq[keyspace.Run]
	// MaxRuns limits the runs that Land reads in each of its two passes. 0 means no limit.
	MaxRuns int
}

// Land returns the position that a jump reaches: it starts at from, and passes distance
// positions of the ring. from must not be above Frontier. If it is above the ring, the jump
// starts at the ring's first position.
//
// If the ring is empty, Land returns from. If it would have to read more than MaxRuns, it
// derives another position of the ring from distance.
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
		return r.fallback(distance, length)
	}

	rest, read := distance, 0
	if ahead := max(counted, beyond) - beyond; ahead <= distance {
		from, rest = 0, distance-ahead
	}

	for run := range r.Runs(from) {
		if read++; r.exceeds(read) {
			return r.fallback(distance, length)
		}
		if rest < run.Len() {
			return run.From + rest
		}
		rest -= run.Len()
	}

	return r.Frontier + rest
}

// fallback returns a position within a ring of this length, and reads at most one run. It
// prefers a position above Frontier, where all are free. Otherwise it picks one less than
// length above the lowest free position. That one may be in use, but it cannot lie beyond the
// ring.
func (r Ring) fallback(distance, length uint64) uint64 {
	if r.Free+distance >= length {
		for lowest := range r.Runs(0) {
			return lowest.From + 2*stepsPerRing*distance%length // short distances differ by only half a step
		}
	}
	return r.Frontier + distance
}

func (r Ring) exceeds(runs int) bool { return r.MaxRuns > 0 && runs > r.MaxRuns }

// count returns the number of free positions at or above from. It stops once it has counted
// enough. ok is false if it would have to read more than MaxRuns.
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
