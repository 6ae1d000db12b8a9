package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/core/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// KeyCounts says what has become of the keys of a key space. The fields from Issued to Aliases add up to the
// size of the key space:
//
//	Issued   uint64 // received by a caller or a link, and not returned
//	Left     uint64 // still to be issued; includes buffered keys, and blocked ones that no lease has reached
//	Returned uint64 // given back, and in quarantine
//	Lost     uint64 // were in the buffer of a crashed leader; an upper bound
//	Burned   uint64 // marked as used by a restore, a recovery, a floor or a split brain's report
//	Excluded uint64 // excluded by an admin
//	Blocked  uint64 // passed over because they contain a blocked word
//	Aliases  uint64 // claimed by aliases
//
//	Uncertain uint64  // the part of Issued from before command set 13; may include burned keys
//	Rate      float64 // the keys that leave per second, averaged over up to a week
type KeyCounts = tally.Counts

// CountKeys returns the counts of a key space at the time now, in Unix milliseconds. tiers are the key
// space's rows, one for each key length, as [Machine.Lengths] returns them. unreported is the number of keys
// that the leader has handed out, but that the rows still count as buffered.
func CountKeys(tiers []*pb.Keyspace, unreported uint64, now int64) KeyCounts {
	return tally.Count(tiers, unreported, now)
}

// Comeback says when the returned keys of a key space can be issued again. Its method
// Describe(now) says that in words. Its fields are:
//
//	Keys  uint64    // the keys in quarantine
//	First time.Time // the end of the earliest quarantine; zero without keys, and may be in the past
//	Last  time.Time // the end of the latest one
type Comeback = keytable.Comeback

// Comeback returns the Comeback of the key space with these tiers.
func (m *Machine) Comeback(tiers []*pb.Keyspace) (Comeback, error) {
	return keytable.ReadComeback(m.db, tiers)
}

// KeyPeriod is the use of a key space in six hours. Its fields are:
//
//	Start int64  // in Unix milliseconds
//	Keys  uint64 // issued, lost, skipped for a blocked word or claimed as aliases, less the returned ones
type KeyPeriod = tally.Period

// KeyHistory returns the use of a key space in each period of the week that counts.Rate covers, the oldest
// period first. counts must be the result of CountKeys for the same tiers and time.
func KeyHistory(tiers []*pb.Keyspace, counts KeyCounts, now int64) []KeyPeriod {
	return tally.History(tiers[0].Tally, counts, now)
}
