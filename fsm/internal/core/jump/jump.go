// Package jump computes where a new leader starts to issue keys. Keys are numbered, and a key's number is
// called its position. The package is pure arithmetic.
//
// If all nodes of a cluster are rolled back, for example to VM snapshots, the cluster forgets which keys it
// issued last. If it simply continued with the next position, it would issue those keys again. So a new
// leader first jumps: it skips a random number of positions.
//
// For example, a leader jumps to position 10,000 and issues 500 keys. Then the cluster is rolled back to
// before that jump, and the next leader jumps to 37,000. The 500 keys repeat only if a leader later reaches
// the positions 10,000 to 10,499, as it could after an unlucky jump.
//
// Jumps must not go arbitrarily far. When log entries are lost, the cluster has to discard every key that
// those entries may have issued. If jumps only went forward, enough elections could have reached any
// position, and all keys would have to be discarded. So jumps wrap around within the lowest free positions,
// called the [Ring]. The ring holds 5 % of all positions, but at most 50 billion ([Range]).
//
// # The chance of a repeat
//
// A term is the time from one election to the next. Suppose that a rollback erases one term, and that one new
// term follows. The table shows the chance that the new term repeats a key of the erased term, for three sizes of
// key space. TestRateOfRepeatedKeys in test/sim/rollbacks measures these figures.
//
//	keys per term  in "default"   in 100 million keys  in 34 million keys
//	1,000          under 0.001 %  0.04 %               0.13 %
//	10,000         under 0.001 %  0.4 %                1.2 %
//	100,000        0.006 %        4 %                  12 %
//	1 million      0.07 %         36 %                 84 %
//
// For several terms, multiply the chance by the number of erased terms and by the number of new terms. For
// example, two erased terms and three new terms make the chance six times as high.
//
// Jumps help less if the key space is nearly full, or if its unused keys are widely scattered. They also help
// less if users have chosen over 40,000 of its keys as names for links (aliases), because jumps are then shorter.
//
// After a planned handover of the leadership, the new leader normally continues where the previous leader
// stopped. It then jumps only in the key spaces that the previous leader did not use.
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

// Range returns the size of the [Ring]: the number of free keys among which a new leader picks its random
// starting point. size is the number of keys in the key space. For example, if size is a million, Range is
// 50,000, and every new leader starts at one of the 50,000 free keys with the lowest numbers.
//
// When log entries are lost, the cluster must discard every key that they may have issued. If the leaders that
// wrote those entries may have skipped keys, package burn adds Range to the number of keys to discard.
//
// Adding Range once is enough, however many elections were lost, because the skips do not add up. For example,
// suppose that the lost leaders reserved 1,000 keys in total. Each leader started among the lowest 50,000 keys that
// were free at that moment. At most 1,000 more keys were in use then than the surviving log shows. So no leader got
// past the lowest 51,000 keys that the surviving log shows as free.
func Range(size uint64) uint64 { return stepsPerRing * step(size) }

// step returns the unit in which jumps and rings are measured, for a key space of this size. For example, a
// million positions give a step of 1,000 and a ring of 50,000.
func step(size uint64) uint64 { return min(size/stepsPerSpace, maxStep) }

// Distance turns a random number into the number of keys that a new leader skips. The skip makes it unlikely
// that the leader repeats keys which the cluster issued and then forgot in a rollback.
//
// size is the number of keys in the key space. A leader jumps within a small part of those keys, and Range(size) is
// the size of that part. The result is normally between 1 % and 99 % of Range(size). For example, if size is a
// million, Range(size) is 50,000, and the result is between 500 and 49,500.
//
// The result is smaller if the leader would skip many aliases (keys that users chose themselves), because
// each costs a write. ungenerated is the number of keys that kgs has not reached yet, and aliases is the
// number of aliases among them.
func Distance(random, size, ungenerated, aliases uint64) uint64 {
	// A jump wraps around after Range(size) positions. Avoid distances near 0 and near Range(size), because
	// both would land close to the starting point, where the forgotten keys are most likely to be.
	longest := limitByAliases(Range(size)-step(size)/2, ungenerated, aliases)
	shortest := min(step(size), longest) / 2
	return shortest + random%(longest-shortest+1)
}

// ShortDistance is Distance before command set 12: between half a step and a step.
func ShortDistance(random, size, ungenerated, aliases uint64) uint64 {
	longest := limitByAliases(step(size), ungenerated, aliases)
	return longest/2 + random%(longest-longest/2+1)
}

// limitByAliases returns how many keys a new leader may skip: distance, or fewer if the leader would skip
// more than about maxAliases aliases (keys that users chose themselves). ungenerated is the number of keys
// that kgs has not reached yet, and aliases is the number of aliases among them.
//
// Without this limit, a skip could hold up all other writes for too long. The skipped keys are stored as
// ranges, and each alias splits a range, which costs one more row to write.
func limitByAliases(distance, ungenerated, aliases uint64) uint64 {
	if aliases <= maxAliases {
		return distance
	}

	// Assume that the aliases are spread evenly over the ungenerated positions.
	positionsPerAlias := min(ungenerated/aliases, maxStep)
	return min(distance, positionsPerAlias*maxAliases)
}

// Above raises an admin's floor, the key number below which no more keys may be issued, to allow for the keys
// that new leaders skip at random. The admin chooses the floor by counting issued keys. But if a leader skipped
// 40,000 keys, the first 300,000 issued keys can reach number 340,000, so a floor of 300,000 is too low.
//
// Above therefore adds the most that leaders can have skipped, which is normally Range(size). size is the number of
// keys of the current length. For example, if size is a million, a floor of 300,000 becomes 350,000.
//
// A floor above size lies among the longer keys to which the key space can grow, and leaders can skip further
// there. Above computes the number of those keys from radix, the number of characters in the alphabet.
func Above(floor, size, radix uint64) uint64 {
	// A floor above size lies among longer keys, where leaders can skip further. Find how many keys that
	// length has. Stop once the step has reached maxStep, because all longer keys have the same Range.
	rest := floor
	for rest > size && step(size) < maxStep {
		rest -= size
		size *= radix
	}

	// The sum must not overflow.
	return floor + min(Range(size), math.MaxUint64-floor)
}
