package txn

import (
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// dueAfter is how far the clock must have moved on before expired links are deleted.
const dueAfter = time.Hour

// DueBy returns the time that decides which expired links are deleted. The clock reached it at
// least dueAfter ago, so no link is lost when the clock is wrong for a moment.
func (tx *Txn) DueBy() int64 {
	s := tx.State
	if !tx.Uses(cmdset.ClockCorrection) {
		return s.Clock
	}
	if AdvancesDueBy(s, s.Clock) {
		s.DueBy, s.DueNext = s.DueNext, s.Clock
	}
	return s.DueBy
}

// AdvancesDueBy reports whether an entry at a time would move DueBy forward.
func AdvancesDueBy(state *pb.ClusterState, now int64) bool {
	return now >= state.DueNext+dueAfter.Milliseconds()
}

// SweepBy returns the time that decides which expired tokens and idempotency records are deleted.
func (tx *Txn) SweepBy() int64 {
	if tx.Uses(cmdset.ExpiryByEntryTime) {
		return tx.State.DueBy
	}
	return tx.State.Clock
}

// Now returns the time that decides whether tokens and idempotency records are valid. It is
// that of the entry, which is right again as soon as the leader's clock is.
func (tx *Txn) Now() int64 {
	if tx.Uses(cmdset.ExpiryByEntryTime) {
		return tx.Time
	}
	return tx.State.Clock
}

// DueRows returns the first keys, up to limit, of a table that is ordered by time. It returns only keys with the
// given time or an earlier one.
func (tx *Txn) DueRows(t store.Table, by int64, limit int) (keys [][]byte) {
	if by < 0 {
		return nil
	}
	tx.Batch.Scan(t, nil, schema.TimeKey(by+1, nil), func(key, _ []byte) bool {
		keys = append(keys, slices.Clone(key))
		return len(keys) < limit
	})
	return keys
}
