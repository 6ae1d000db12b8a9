// Package tally computes how many keys a key space has issued, how many are left, and how fast they are used
// up. It is pure arithmetic on the rows of the key space's tiers (one tier for each key length).
//
// Issued keys are not counted directly. The first tier's row holds a [pb.Tally], which counts the used keys
// that nobody received: burned keys, aliases, excluded keys and keys with a blocked word. The rows also count
// buffered, lost and returned keys. Every other used key counts as issued, so the counts always add up to the
// size of the key space. If a key space is older than its tally, the count of issued keys is only an upper
// bound.
//
// The rate of consumption comes from samples, one for every six hours. For the states of a key, see
// [github.com/kgs-cluster/kgs/fsm/internal/core/keytable].
package tally

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Counts divides the keys of a key space. The fields up to Aliases add up to its size.
type Counts struct {
	Issued   uint64
	Left     uint64 // includes the buffered keys, and blocked ones that no lease has reached yet
	Returned uint64
	Lost     uint64
	Burned   uint64
	Excluded uint64
	Blocked  uint64
	Aliases  uint64

	// Uncertain is the part of Issued from before the tally began. It may include burned and
	// blocked keys, and aliases.
	Uncertain uint64
	// Rate is the number of keys that leave per second, averaged over up to a week.
	Rate float64
}

// Count returns the counts of a key space at a time in Unix milliseconds. unreported is the
// number of keys that the leader has handed out, but that the rows still count as buffered.
func Count(tiers []*pb.Keyspace, unreported uint64, now int64) Counts {
	first := tiers[0]
	tally := first.Tally
	if tally == nil {
		// Older command sets keep no tally.
		tally = Begin(tiers, now)
	}

	buffered := first.Buffered - min(first.Buffered, unreported)
	counts := classify(tiers, tally, buffered)

	// Keys that were used before the tally began count as issued, although some may be burned or
	// aliases. They are a part of Issued, which shrinks when keys are returned.
	counts.Uncertain = min(tally.Uncertain, counts.Issued)
	counts.Rate = rate(tally, counts.consumed(), now)
	return counts
}

// classify assigns each position of a key space to one of the counts that add up to its size.
// buffered is the number of keys that are still in the leader's buffer.
func classify(tiers []*pb.Keyspace, tally *pb.Tally, buffered uint64) Counts {
	var counts Counts
	var used, returned uint64
	for i, row := range tiers {
		// Excluded keys that no lease has reached yet ("ahead") are free, but are never issued.
		free := spacerow.Space(row).Size() - row.Used
		excluded := min(Exclusions(tally, i).GetAhead(), free)
		counts.Left += free - excluded
		counts.Excluded += excluded
		used += row.Used
		returned += row.Returned
	}

	// The counts below divide the used positions. Lost is only an upper bound, so their sum could
	// exceed used. Each count is therefore limited to what remains. The remainder is issued.
	takeFromUsed := func(count uint64) uint64 {
		count = min(count, used)
		used -= count
		return count
	}

	counts.Returned = takeFromUsed(returned)
	counts.Burned = takeFromUsed(tally.Burned)
	counts.Aliases = takeFromUsed(tally.Aliases)
	counts.Blocked = takeFromUsed(tally.Blocked)
	counts.Excluded += takeFromUsed(tally.Excluded)
	counts.Left += takeFromUsed(buffered)
	counts.Lost = takeFromUsed(tiers[0].Lost)
	counts.Issued = used
	return counts
}

// Begin returns the first tally of a key space, which may have used positions already. Nobody has
// counted why those are used, so the ones that appear to be issued are recorded as Uncertain.
func Begin(tiers []*pb.Keyspace, now int64) *pb.Tally {
	tally := &pb.Tally{Since: now}
	tally.Uncertain = classify(tiers, tally, tiers[0].Buffered).Issued
	return tally
}

// AfterRestore returns the new tally of a key space, given the rows of its tiers before and after a restore.
// A restore issues no keys, so every position that it added to used_keys counts as burned. The returned keys
// that were in quarantine count as burned too. The result has no counts of excluded keys: the caller must
// recount them.
func AfterRestore(before, after []*pb.Keyspace, now int64) *pb.Tally {
	tally := proto.CloneOf(before[0].Tally)
	if tally == nil {
		tally = Begin(before, now)
	}

	// usedBefore leaves out the keys in quarantine (Returned), so that they count as burned.
	var usedBefore, usedAfter uint64
	for _, row := range before {
		usedBefore += row.Used - row.Returned
	}
	for _, row := range after {
		usedAfter += row.Used
	}

	tally.Burned += usedAfter - min(usedAfter, usedBefore)
	tally.Exclusions = nil
	return tally
}

// Exclusions returns the counts of the nth tier, from 0. It returns nil if that tier has no
// excluded keys.
func Exclusions(tally *pb.Tally, nth int) *pb.Exclusions {
	all := tally.GetExclusions()
	if nth < len(all) && all[nth].Rows > 0 {
		return all[nth]
	}
	return nil
}

// AddExclusions updates the counts of excluded keys for the nth tier. rows is the number of new rows in
// excluded_keys. ahead is the number of additional excluded keys that future leases must pass over. For
// example, excluding a free key adds 1 to both counts, and releasing an already excluded key adds 1 only to
// ahead.
func AddExclusions(tally *pb.Tally, nth int, rows, ahead uint64) {
	for len(tally.Exclusions) <= nth {
		tally.Exclusions = append(tally.Exclusions, &pb.Exclusions{})
	}
	tally.Exclusions[nth].Rows += rows
	tally.Exclusions[nth].Ahead += ahead
}
