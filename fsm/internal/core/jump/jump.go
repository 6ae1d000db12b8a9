// Package jump computes where the leases of a new term begin. It is pure arithmetic.
//
// Two histories with a common past, such as a cluster before and after all its disks were set back, would
// continue at the same position and issue the same keys. So each term skips a random number of positions
// first. The histories then differ, unless one uses up the distance between them.
//
// Jumps that only went forward would have no bound: a lost log with enough elections could have issued any
// key, and no margin of a restore would be safe. So jumps go round in a [Ring]: the lowest [Range] free
// positions. Leases take the next free positions from there on, so they never leave more than Range behind. A
// history that has at most n more keys in use than at its start therefore ends at most n + Range positions above
// its start, however often it jumps, and however many keys it leases and frees again.
package jump

import "math"

const (
	// A step is 1/share of the positions, and at most maxStep, so that recoveries cost a large key
	// space next to nothing.
	share   = 1000
	maxStep = 1_000_000_000
	// perRound is the number of steps in a full ring.
	perRound = 50
	// maxAliases limits the expected number of aliases that one jump passes, because each costs a row.
	maxAliases = 2048
)

// Range returns the number of positions in a full ring of a key space of this size.
func Range(size uint64) uint64 { return perRound * step(size) }

func step(size uint64) uint64 { return min(size/share, maxStep) }

// Distance turns a random number into the length of a jump. It reaches all of a full ring, except for a hundredth on
// either side of its start: a history without an election has its keys there. It is less if the ungenerated positions
// contain many aliases.
func Distance(random, size, ungenerated, aliases uint64) uint64 {
	most := amongAliases(Range(size)-step(size)/2, ungenerated, aliases)
	least := min(step(size), most) / 2
	return least + random%(most-least+1)
}

// ShortDistance is Distance before version 12 of the command set: between half a step and a step.
func ShortDistance(random, size, ungenerated, aliases uint64) uint64 {
	most := amongAliases(step(size), ungenerated, aliases)
	return most/2 + random%(most-most/2+1)
}

// amongAliases shortens a distance that would pass too many aliases.
func amongAliases(distance, ungenerated, aliases uint64) uint64 {
	if aliases <= maxAliases {
		return distance
	}
	return min(distance, min(ungenerated/aliases, maxStep)*maxAliases)
}

// Above returns a floor plus the range of the length in which it lies. The floor counts from the first position
// of a length with this size, and each further length has radix times as many.
func Above(floor, size, radix uint64) uint64 {
	for rest := floor; rest > size && step(size) < maxStep; size *= radix {
		rest -= size
	}
	return floor + min(Range(size), math.MaxUint64-floor)
}
