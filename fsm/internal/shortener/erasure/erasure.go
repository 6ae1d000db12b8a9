// Package erasure records when links were deleted or edited. Such a change leaves the link's old text in each node's log
// and in the files of its state. The nodes read from this record when they must erase that text; see the package
// erasure in cluster. The package owns the field ClusterState.ErasurePeriods.
//
// The record is a short list of periods, each with the times of its first and its last change. A new period begins a
// day after the previous one began. For example, deletions on Monday at 9:00 and 17:00 and on Thursday give two periods.
package erasure

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// day is the longest period, in milliseconds. No node erases more often.
	day = int64(24 * time.Hour / time.Millisecond)
	// maxPeriods covers the days for which a change waits. Older periods are merged, because all of them are due.
	maxPeriods = 11
)

// ChangesText reports whether an edit changes a field that may hold personal data.
func ChangesText(old, link *pb.Link) bool {
	return old.Url != link.Url ||
		old.Title != link.Title ||
		old.PasswordHash != link.PasswordHash ||
		!slices.Equal(old.Tags, link.Tags) ||
		!schema.SameRules(old, link)
}

// Note records that the current entry leaves old text of a link behind.
func Note(tx *txn.Txn) {
	if !tx.Uses(cmdset.Erasure) {
		return
	}

	state, now := tx.State, max(tx.State.Clock, 1)
	if n := len(state.ErasurePeriods); n > 0 && now < state.ErasurePeriods[n-1].First+day {
		state.ErasurePeriods[n-1].Last = now
		return
	}

	periods := append(state.ErasurePeriods, &pb.ErasurePeriod{First: now, Last: now})
	if len(periods) > maxPeriods {
		periods[1].First = periods[0].First
		periods = periods[1:]
	}
	state.ErasurePeriods = periods
}

// NoteLateRemoval records that the current entry removes copies of links that were made since a time, such as the events
// of a webhook. Recent copies need no erasure of their own. But if a link has changed after an old copy was made, the
// erasure for that change may have come before this removal.
func NoteLateRemoval(tx *txn.Txn, copiedAt int64) {
	periods := tx.State.ErasurePeriods
	if tx.State.Clock-copiedAt > day && len(periods) > 0 && periods[len(periods)-1].Last >= copiedAt {
		Note(tx)
	}
}

// Begin starts the record when the cluster switches to its command set. Links may have changed at any time before,
// unless there never were any.
func Begin(tx *txn.Txn) {
	tx.Batch.Scan(store.Links, nil, nil, func(_, _ []byte) bool {
		tx.State.ErasurePeriods = []*pb.ErasurePeriod{{Last: tx.State.Clock}}
		return false
	})
}

// Restamp is the part of SetClock that moves changes from the future to now.
func Restamp(state *pb.ClusterState, now int64) {
	for _, p := range state.ErasurePeriods {
		p.First = min(p.First, now)
		p.Last = min(p.Last, now)
	}
}

// Published is a copy of the periods that any goroutine can read.
type Published struct {
	periods atomic.Pointer[[]*pb.ErasurePeriod]
}

// Periods returns the copy, which the caller must not modify.
func (p *Published) Periods() []*pb.ErasurePeriod {
	if periods := p.periods.Load(); periods != nil {
		return *periods
	}
	return nil
}

// Publish updates the copy from a committed state.
func (p *Published) Publish(state *pb.ClusterState) {
	isSame := func(a, b *pb.ErasurePeriod) bool { return a.First == b.First && a.Last == b.Last }
	if slices.EqualFunc(p.Periods(), state.ErasurePeriods, isSame) {
		return
	}

	var periods []*pb.ErasurePeriod
	for _, period := range state.ErasurePeriods {
		periods = append(periods, &pb.ErasurePeriod{First: period.First, Last: period.Last})
	}
	p.periods.Store(&periods)
}
