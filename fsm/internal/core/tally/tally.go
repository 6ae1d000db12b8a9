// Package tally computes how many keys a key space has issued, how many are left, and how fast they are used
// up. It only does arithmetic on stored counters.
//
// kgs does not count issued keys directly. It takes the number of keys that are marked as used, and subtracts
// the keys that are used without being issued:
//
//   - Some keys were discarded as a precaution (burned), were banned by an admin, contain a blocked word, or
//     were chosen by users for their links. A [pb.Tally] counts these four kinds. It is stored in the key
//     space's row for its shortest keys.
//   - Other keys are still waiting in the leader's memory, were lost in a crash, or were given back.
//
// If a key space was in use before it had a Tally, some of the keys to subtract were never counted. The
// number of issued keys is then only an upper bound.
//
// The rate of consumption is computed from samples, one for every six hours.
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

// AfterRestore returns a key space's usage counters, updated for a restore. The arguments before and after hold the
// key space's rows, one for each key length, as they are before and after the restore.
//
// A restore marks keys as used without handing them to anybody. AfterRestore counts those keys as burned
// (discarded), so that they do not appear to be issued. It also clears the counts of excluded (banned) keys,
// which the caller must recount.
func AfterRestore(before, after []*pb.Keyspace, now int64) *pb.Tally {
	tally := proto.CloneOf(before[0].Tally)
	if tally == nil {
		tally = Begin(before, now)
	}

	// A restore also discards the keys that callers had given back and that were waiting to be reused
	// (Returned). Leave them out of usedBefore, so that they count as burned.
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

// AddExclusions raises the two counts of excluded keys (keys that an admin has banned) for one key length. nth
// selects the length, where 0 is the shortest. The last two arguments are the amounts to add to these counts:
//
//   - Rows counts all excluded keys.
//   - Ahead counts only the excluded keys that are still free, which kgs has yet to skip when it issues keys.
//
// For example, excluding a free key adds 1 to both counts. If a key that is already excluded becomes free,
// only Ahead grows by 1.
func AddExclusions(tally *pb.Tally, nth int, rows, ahead uint64) {
	for len(tally.Exclusions) <= nth {
		tally.Exclusions = append(tally.Exclusions, &pb.Exclusions{})
	}
	tally.Exclusions[nth].Rows += rows
	tally.Exclusions[nth].Ahead += ahead
}
