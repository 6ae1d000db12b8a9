package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// KeyCounts divides the keys of a key space. Issued, Left, Returned, Lost, Burned, Excluded,
// Blocked and Aliases add up to its size. Uncertain is the part of Issued that was used before
// version 13 of the command set, and may include burned keys. Rate is the number of keys that
// leave per second, averaged over up to a week.
type KeyCounts = tally.Counts

// CountKeys returns the counts of the key space with these lengths, at a time in Unix
// milliseconds. unreported is the number of keys that the leader has handed out, but that the
// rows still count as buffered.
func CountKeys(lengths []*pb.Keyspace, unreported uint64, now int64) KeyCounts {
	return tally.Count(lengths, unreported, now)
}
