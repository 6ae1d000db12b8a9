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
// Jumps must not go arbitrarily far. When log entries are lost, the cluster has to give up (burn) every
// position that those entries may have leased. If jumps only went forward, enough elections could have
// reached any position. So jumps wrap around within a [Ring], which consists of the lowest free positions.
// The ring holds 5 % of all positions, but at most 50 billion ([Range]).
//
// This gives the bound on which package [github.com/kgs-cluster/kgs/fsm/internal/core/burn] relies. Suppose
// that the lost entries never had more than n additional keys in use. Then, however many jumps there were,
// their leases ended at most n + Range free positions beyond the last position that the cluster remembers
// generating.
//
// The code measures distances in steps, of which a full ring has 50. For example, a million positions give a
// ring of 50,000 and a step of 1,000.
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

// Distance turns a random number into the number of positions that a new leader skips. size is the number of
// positions in the key space. Jumps wrap around after Range(size) positions, and the result is normally
// between 1 % and 99 % of that, for example 500 to 49,500 if size is a million. This keeps the leader away
// from its starting point, where keys may have been issued before a rollback.
//
// The distance is shorter if the jump would pass many aliases (keys that users chose themselves), because
// each one costs a write. ungenerated is the number of positions that are not generated yet, and aliases is
// the number of aliases among them.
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

// limitByAliases shortens the distance that a new leader skips ahead, so that the skipped positions include
// at most about maxAliases aliases (keys that users chose themselves).
//
// Otherwise the skip could hold up all other writes for too long. The skipped positions are stored as ranges
// of unused keys, and each alias splits a range, which costs one more row to write.
func limitByAliases(distance, ungenerated, aliases uint64) uint64 {
	if aliases <= maxAliases {
		return distance
	}

	// Assume that the aliases are spread evenly over the ungenerated positions.
	positionsPerAlias := min(ungenerated/aliases, maxStep)
	return min(distance, positionsPerAlias*maxAliases)
}

// Above raises an admin's floor, the position below which no more keys may be issued, by the most that new
// leaders can have skipped ([Range]). The admin chooses the floor by counting issued keys, and that count
// misses the skipped positions. For example, if size is a million, a floor of 300,000 becomes 350,000.
//
// size is the number of keys of the length at which the floor starts counting, and radix is the size of the
// alphabet. A floor above size lies among longer keys, so Above then adds the Range for that key length.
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
