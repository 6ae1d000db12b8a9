package erasure

import (
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// All times of this file are in Unix milliseconds, as in the state.
const (
	day = int64(24 * time.Hour / time.Millisecond)

	// logKept is the age from which a scheduled erasure drops log entries.
	logKept = 7 * day
	// dueAfter is how long a change waits for its erasure. A retry may log the link again for as long as its
	// idempotency key is kept.
	dueAfter = logKept + int64(fsm.IdempotencyKept/time.Millisecond)
	// answersKept is more than the time for which a running cluster stores an answer for retries.
	answersKept = 2 * day
	// clockSlack is how far a record may lie in the future. Beyond that, a wrong clock has written it.
	clockSlack = day / 24
)

// record is what a node knows about its erasures. It is kept in a file.
type record struct {
	// The files for which the record holds: the id of the data directory, and the last state from another node.
	Disk     string `json:"disk"`
	Received uint64 `json:"received"`

	// Erased is the time up to which changes are erased. After a compaction, stored answers may still have the text of
	// the latest changes, so Settled, up to which no further erasure is needed, lies before Erased.
	Erased  int64 `json:"erased"`
	Settled int64 `json:"settled"`

	LastStart int64 `json:"last_start"` // of the last erasure that has succeeded
	DueSince  int64 `json:"due_since"`  // when the node found the next erasure due; 0 if none is

	// The index of the last compaction, and the bytes that it has freed.
	Compacted uint64 `json:"compacted"`
	Freed     int64  `json:"freed"`
}

// periodAfter returns the first period that has a change after a time, or nil.
func periodAfter(periods []*pb.ErasurePeriod, after int64) *pb.ErasurePeriod {
	if i := slices.IndexFunc(periods, func(p *pb.ErasurePeriod) bool { return p.Last > after }); i >= 0 {
		return periods[i]
	}
	return nil
}

// isDue reports whether a scheduled erasure should start.
func (r record) isDue(periods []*pb.ErasurePeriod, now int64) bool {
	next := periodAfter(periods, r.Settled)
	return next != nil && now >= max(next.First, r.Settled)+dueAfter && now >= r.LastStart+day
}

// isOverdue reports whether an erasure has been due for a day.
func (r record) isOverdue(now int64) bool { return r.DueSince != 0 && now >= r.DueSince+day }

// erasedUntil returns the time before which all changes are erased. Without a waiting change, that is now.
func (r record) erasedUntil(periods []*pb.ErasurePeriod, now int64) int64 {
	switch next := periodAfter(periods, r.Erased); {
	case next == nil:
		return now
	case next.First > now+clockSlack: // the replicated clock is ahead, so the change's real time is unknown
		return r.Erased
	default:
		return max(next.First, r.Erased)
	}
}
