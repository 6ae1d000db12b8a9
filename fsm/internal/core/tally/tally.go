// Package tally says how many keys a key space has issued, how many are left, and how fast they
// go. It is pure arithmetic on the rows of a key space's lengths, the first of which holds the
// [pb.Tally].
//
// The tally counts the used positions that nobody has received: burned ones, aliases, and those
// that leases have passed over. The rows count buffered, lost and returned keys. All other used
// positions are issued. So the counts add up to the size by construction, and data from before
// the tally only makes the issued keys an upper bound.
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
func Count(lengths []*pb.Keyspace, unreported uint64, now int64) Counts {
	first := lengths[0]
	t := first.Tally
	if t == nil {
		t = Begin(lengths, now)
	}

	c := divide(lengths, t, first.Buffered-min(first.Buffered, unreported))
	c.Uncertain = min(t.Uncertain, c.Issued)
	c.Rate = rate(t, c.consumed(), now)
	return c
}

// divide returns the counts that add up to the size.
func divide(lengths []*pb.Keyspace, t *pb.Tally, buffered uint64) Counts {
	var c Counts
	var used, returned uint64
	for i, row := range lengths {
		free := spacerow.Space(row).Size() - row.Used
		excluded := min(Exclusions(t, i).GetAhead(), free)
		c.Left += free - excluded
		c.Excluded += excluded
		used += row.Used
		returned += row.Returned
	}

	// Lost is an upper bound, so the parts could exceed the whole.
	part := func(count uint64) uint64 {
		count = min(count, used)
		used -= count
		return count
	}
	c.Returned = part(returned)
	c.Burned = part(t.Burned)
	c.Aliases = part(t.Aliases)
	c.Blocked = part(t.Blocked)
	c.Excluded += part(t.Excluded)
	c.Left += part(buffered)
	c.Lost = part(lengths[0].Lost)
	c.Issued = used
	return c
}

// Begin returns the first tally of a key space, which may have used positions already.
func Begin(lengths []*pb.Keyspace, now int64) *pb.Tally {
	t := &pb.Tally{Since: now}
	t.Uncertain = divide(lengths, t, lengths[0].Buffered).Issued
	return t
}

// AfterRestore returns the tally of a key space whose lengths a restore has replaced. A restore
// issues nothing, so the positions that it has added to used_keys are burned, and so are those
// that were in quarantine. The caller must count the exclusions again.
func AfterRestore(before, after []*pb.Keyspace, now int64) *pb.Tally {
	t := proto.CloneOf(before[0].Tally)
	if t == nil {
		t = Begin(before, now)
	}

	var kept, used uint64
	for _, row := range before {
		kept += row.Used - row.Returned
	}
	for _, row := range after {
		used += row.Used
	}
	t.Burned += used - min(used, kept)
	t.Exclusions = nil
	return t
}

// Exclusions returns the counts of the nth length, from 0. It returns nil if that length has no
// excluded keys.
func Exclusions(t *pb.Tally, nth int) *pb.Exclusions {
	if all := t.GetExclusions(); nth < len(all) && all[nth].Rows > 0 {
		return all[nth]
	}
	return nil
}

// AddExclusions counts new rows of excluded_keys for the nth length. ahead is how many of their
// positions are not used.
func AddExclusions(t *pb.Tally, nth int, rows, ahead uint64) {
	for len(t.Exclusions) <= nth {
		t.Exclusions = append(t.Exclusions, &pb.Exclusions{})
	}
	t.Exclusions[nth].Rows += rows
	t.Exclusions[nth].Ahead += ahead
}
