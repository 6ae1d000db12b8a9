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

// Land returns the position (a key's number) at which a new leader arrives when it skips ahead by the given
// distance. Only free positions count towards the distance, and the skip wraps around at the end of the ring.
// For example, if the ring has the positions 0 to 49,999, skipping 8,000 from 45,000 lands at 3,000.
//
// The starting position, from, must be at most r.Frontier. If the free positions are too fragmented to count
// quickly, Land picks a position without counting.
func (r Ring) Land(from, distance uint64) uint64 {
	allFree := r.Free + (r.Size - r.Frontier)
	ringSize := min(Range(r.Size), allFree)
	if ringSize == 0 {
		return from
	}
	distance %= ringSize

	// toEnd is the number of free positions between from and the end of the ring. The count can
	// stop early once toEnd exceeds distance, because the jump then does not wrap around.
	aboveRing := allFree - ringSize
	freeAhead, ok := r.countFree(from, distance+aboveRing+1)
	if !ok {
		return r.fallback(distance, ringSize)
	}
	toEnd := max(freeAhead, aboveRing) - aboveRing

	// A jump that passes the end of the ring, or begins beyond that end, continues at the start of the ring.
	toPass := distance
	if distance >= toEnd {
		from = 0
		toPass -= toEnd
	}

	landing, ok := r.passFree(from, toPass)
	if !ok {
		return r.fallback(distance, ringSize)
	}
	return landing
}

// passFree returns the free position that follows the first n free ones at or above from. ok is
// false if it would have to read more than MaxRuns.
func (r Ring) passFree(from, n uint64) (pos uint64, ok bool) {
	runsRead := 0
	for run := range r.Runs(from) {
		runsRead++
		if r.exceedsMaxRuns(runsRead) {
			return 0, false
		}

		if n < run.Len() {
			return run.From + n, true
		}
		n -= run.Len()
	}
	return r.Frontier + n, true
}

// fallback picks the position (key number) at which a new leader starts to issue keys, when the free
// positions are too fragmented to count quickly. Speed matters, because all writes wait for the result.
//
// The result may be a used position, but fewer than ringSize free positions lie below it. That bound prevents
// duplicate keys: when log entries are lost, the recovery discards the keys that they may have issued, and
// assumes that no leader skipped further than this.
func (r Ring) fallback(distance, ringSize uint64) uint64 {
	// Prefer Frontier+distance, which is always free. It has Free+distance free positions below it. If that
	// is too many, land at an offset from the lowest free position instead.
	if r.Free+distance >= ringSize {
		// The results of ShortDistance span only half a step, and a ring has stepsPerRing steps.
		// The factor spreads them over the whole ring.
		offset := 2 * stepsPerRing * distance % ringSize
		for lowest := range r.Runs(0) {
			return lowest.From + offset
		}
	}
	return r.Frontier + distance
}

func (r Ring) exceedsMaxRuns(runs int) bool { return r.MaxRuns > 0 && runs > r.MaxRuns }

// countFree returns the number of free positions at or above from. It stops once it has counted
// enough. ok is false if it would have to read more than MaxRuns.
func (r Ring) countFree(from, enough uint64) (count uint64, ok bool) {
	count = r.Size - r.Frontier
	runsRead := 0
	for run := range r.Runs(from) {
		runsRead++
		if r.exceedsMaxRuns(runsRead) {
			return 0, false
		}

		count += run.Len()
		if count >= enough {
			break
		}
	}
	return count, true
}
