// Package jump computes where a new leader starts to lease positions, the numbers from which kgs computes
// keys. It is pure arithmetic.
//
// If all nodes of a cluster are rolled back, for example to VM snapshots, the cluster forgets its latest
// leases. It would lease the same positions again, and repeat their keys. So a new leader first jumps: it
// skips a random number of positions.
//
// For example, a leader jumps to position 10,000 and issues 500 keys. Then the cluster is rolled back to
// before that jump, and the next leader jumps to 37,000. The 500 keys repeat only if a later lease reaches
// the positions 10,000 to 10,499, as it could after an unlucky jump.
//
// A restore or a recovery needs an upper bound for the positions that lost log entries may have leased. If
// jumps only went forward, enough elections could reach any position. So jumps wrap around within a [Ring],
// which consists of the lowest [Range] free positions. At most Range free positions therefore lie below the
// point where a jump lands.
//
// Package [github.com/kgs-cluster/kgs/fsm/internal/core/burn] relies on the resulting bound. Suppose that the
// lost entries never had more than n additional keys in use. Then their leases reached at most n + Range free
// positions beyond the last position that the cluster knows to be generated. The bound holds however often
// the lost leaders jumped, leased and released.
//
// Distances are measured in steps. A step is a thousandth of the positions, but at most a billion, and a full
// ring has 50 steps. For example, a million positions give a step of 1,000 and a ring of 50,000.
package jump

import "math"

const (
	// A step is 1/stepsPerSpace of the positions, and at most maxStep. A recovery burns a whole ring, and
	// maxStep keeps that loss negligible in a large key space.
	stepsPerSpace = 1000
	maxStep       = 1_000_000_000
	// stepsPerRing is the number of steps in a full ring.
	stepsPerRing = 50
	// maxAliases limits the expected number of aliases that one jump passes, because the jump has to write a
	// row for each alias.
	maxAliases = 2048
)

// Range returns the number of positions in a full ring of a key space of this size.
func Range(size uint64) uint64 { return stepsPerRing * step(size) }

// step returns the unit in which jumps and rings are measured, for a key space of this size.
func step(size uint64) uint64 { return min(size/stepsPerSpace, maxStep) }

// Distance turns a random number into the number of positions that a jump skips. The result lies between 1 %
// and 99 % of a full ring, for example between 500 and 49,500 if size is a million. So the jump does not land
// close to its start, where the previous leader may have issued more keys before a rollback.
//
// ungenerated is the number of positions that are not generated yet, and aliases is the number of aliases
// among them. If there are many aliases, the jump is shorter (see limitByAliases).
func Distance(random, size, ungenerated, aliases uint64) uint64 {
	longest := limitByAliases(Range(size)-step(size)/2, ungenerated, aliases)
	shortest := min(step(size), longest) / 2
	return shortest + random%(longest-shortest+1)
}

// ShortDistance is Distance before command set 12: between half a step and a step.
func ShortDistance(random, size, ungenerated, aliases uint64) uint64 {
	longest := limitByAliases(step(size), ungenerated, aliases)
	return longest/2 + random%(longest-longest/2+1)
}

// limitByAliases shortens distance so that the jump passes about maxAliases aliases at most.
//
// A jump adds the positions that it passes to unused_keys. Each alias among them splits that range, so the
// jump has to write one more row, while all other writes wait.
func limitByAliases(distance, ungenerated, aliases uint64) uint64 {
	if aliases <= maxAliases {
		return distance
	}

	// Assume that the aliases are spread evenly over the ungenerated positions.
	positionsPerAlias := min(ungenerated/aliases, maxStep)
	return min(distance, positionsPerAlias*maxAliases)
}

// Above raises an admin's floor to allow for jumps. A floor is a position below which no more keys may be
// issued. The admin derives it from the number of issued keys, but leaders also skipped positions, at most
// [Range] of them. So Above adds Range. For example, if size is a million, a floor of 300,000 becomes
// 350,000.
//
// size is the number of positions in the tier (the keys of one length) from whose start the floor counts. A
// floor above size lies in a later tier. Each tier is radix times as large as the tier before it, and Above
// adds the Range of the tier that contains the floor.
func Above(floor, size, radix uint64) uint64 {
	// Find the size of the tier in which the floor lies. The search can stop once the step has reached
	// maxStep, because longer keys have the same Range.
	rest := floor
	for rest > size && step(size) < maxStep {
		rest -= size
		size *= radix
	}

	// The sum must not overflow.
	return floor + min(Range(size), math.MaxUint64-floor)
}
