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
}

// Land returns the position that is distance positions of the ring after from, which must not be above Frontier.
// If from is above the ring, the distance counts from the ring's start. An empty ring returns from.
func (r Ring) Land(from, distance uint64) uint64 {
	free := r.Free + (r.Size - r.Frontier)
	length := min(Range(r.Size), free)
	if length == 0 {
		return from
	}
	distance %= length
	beyond := free - length // free positions above the ring
	if ahead := max(r.count(from, distance+beyond+1), beyond) - beyond; ahead <= distance {
		from, distance = 0, distance-ahead
	}
	for run := range r.Runs(from) {
		if distance < run.Len() {
			return run.From + distance
		}
		distance -= run.Len()
	}
	return r.Frontier + distance
}

// count returns the number of free positions from a position on. It stops counting when it has enough.
func (r Ring) count(from, enough uint64) uint64 {
	n := r.Size - r.Frontier
	for run := range r.Runs(from) {
		if n += run.Len(); n >= enough {
			break
		}
	}
	return n
}
