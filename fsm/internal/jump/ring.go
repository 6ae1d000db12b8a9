package jump

import (
	"iter"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Ring is the positions at which a jump can land: those that were skipped, followed by as many from Frontier on
// as may still be skipped. None of them has ever been leased.
type Ring struct {
	Size     uint64 // of the key space
	Frontier uint64 // no position from this one on has been leased or skipped
	Skipped  uint64 // number of skipped positions
	// Runs returns the skipped positions from a position on, in ascending order.
	Runs func(from uint64) iter.Seq[keyspace.Run]
}

// Land returns the position that is distance positions of the ring after from. If it is above Frontier, the
// caller must add the positions in between to the skipped ones. An empty ring returns from.
func (r Ring) Land(from, distance uint64) uint64 {
	room := min(Range(r.Size)-min(r.Skipped, Range(r.Size)), r.Size-r.Frontier)
	if r.Skipped+room == 0 {
		return from
	}
	distance %= r.Skipped + room
	for _, start := range []uint64{from, 0} {
		for run := range r.Runs(start) {
			if distance < run.Len() {
				return run.From + distance
			}
			distance -= run.Len()
		}
		if distance < room {
			return r.Frontier + distance
		}
		distance -= room
	}
	return from // Skipped was too high
}
