// Package jump computes where the leases of a new term begin. It is pure arithmetic.
//
// If all disks of a cluster are rolled back, the cluster forgets its latest leases. It would
// continue at the same position as the lost history, and issue the same keys again. So each
// term first skips a random number of positions. The two histories then issue different keys,
// until one catches up with the start of the other.
//
// Jumps cannot only go forward: a lost log with enough elections could then have issued any
// key, and no margin of a restore would be safe. So jumps wrap around in a [Ring], which
// consists of the lowest [Range] free positions. Leases continue from where the jump lands, so
// at most Range free positions lie below them.
//
// This gives the bound that margins rely on. A history that never has more than n additional
// keys in use stays within n + Range positions of its start, however often it jumps, leases and
// releases.
//
// A step is a thousandth of the positions, up to a limit, and a full ring has fifty steps. For
// positions, see [github.com/kgs-cluster/kgs/fsm/keyspace]. For the margins, see
// [github.com/kgs-cluster/kgs/fsm/internal/core/burn].
package jump

import "math"

const (
	// A step is 1/stepsPerSpace of the positions, and at most maxStep, so that recoveries cost
	// a large key space next to nothing.
	stepsPerSpace = 1000
	maxStep       = 1_000_000_000
	// stepsPerRing is the number of steps in a full ring.
	stepsPerRing = 50
	// maxAliases limits the expected number of aliases that one jump passes, because each costs
	// a row.
	maxAliases = 2048
)

// Range returns the number of positions in a full ring of a key space of this size.
func Range(size uint64) uint64 { return stepsPerRing * step(size) }

// step returns the unit in which jumps and rings are measured, for a key space of this size.
func step(size uint64) uint64 { return min(size/stepsPerSpace, maxStep) }

// Distance turns a random number into the length of a jump. The jump can land anywhere in a
// full ring, except within a hundredth of the ring from its start: a history without an
// election issues its keys there. Jumps are shorter if the ungenerated positions contain many
// aliases.
func Distance(random, size, ungenerated, aliases uint64) uint64 {
	longest := limitByAliases(Range(size)-step(size)/2, ungenerated, aliases)
	shortest := min(step(size), longest) / 2
	return shortest + random%(longest-shortest+1)
}

// ShortDistance is Distance before version 12 of the command set: between half a step and a step.
func ShortDistance(random, size, ungenerated, aliases uint64) uint64 {
	longest := limitByAliases(step(size), ungenerated, aliases)
	return longest/2 + random%(longest-longest/2+1)
}

// limitByAliases shortens a distance that would pass too many aliases.
//
// A jump generates the positions that it passes. Each alias among them splits a run of unused_keys,
// and so costs a row. Other writes wait while the rows are written.
func limitByAliases(distance, ungenerated, aliases uint64) uint64 {
	if aliases <= maxAliases {
		return distance
	}

	// Assume that the aliases are spread evenly over the ungenerated positions.
	positionsPerAlias := min(ungenerated/aliases, maxStep)
	return min(distance, positionsPerAlias*maxAliases)
}

// Above returns a floor plus the most positions that jumps can have skipped below it. That is the
// [Range] of the key length in which the floor lies. The floor counts from the start of a length
// with size positions. Each further length has radix times as many.
//
// An admin's floor counts only issued keys, so it lacks the positions that leaders have skipped.
func Above(floor, size, radix uint64) uint64 {
	// Find the size of the length in which the floor lies. The search can stop once the step has
	// reached maxStep, because longer keys have the same Range.
	rest := floor
	for rest > size && step(size) < maxStep {
		rest -= size
		size *= radix
	}

	// The sum must not overflow.
	return floor + min(Range(size), math.MaxUint64-floor)
}
