package upkeep

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	foldTick  = 250 * time.Millisecond // how often the leader looks at the journal between rounds
	foldLinks = 1024

	// A leader's folds start with so many links, and grow by as many. After a restore or a restart,
	// each link costs several reads from the disk, so a whole fold would block writes for seconds.
	foldGrowth = 8

	roundPeriod = time.Minute
	// calmAfter is the time without new rows after which waiting for more saves nothing.
	calmAfter = 2 * time.Second
	// From this age or size of the journal on, the leader folds twice as many links at once,
	// and without pauses.
	urgentLag   = roundPeriod * 3 / 2
	urgentBytes = fsm.MaxVisitJournal / 2
)

// FoldVisits moves the visits in the journal to their links. While visits keep arriving, it
// does so in rounds, so that all visits of a link since the last round share one write.
func (t *Tasks) FoldVisits(ctx context.Context) {
	var r round
	var links uint32
	defer t.folds.isDiskFull.Store(false)

	for ctx.Err() == nil {
		start := time.Now()
		isAwaited := t.folds.isAwaited.Swap(false)
		journal, err := t.Machine.VisitJournal()
		if isAwaited {
			r.started = time.Time{} // the next round is overdue
		}
		if err != nil || !r.isDue(journal, start) {
			cancelable.Sleep(ctx, foldTick)
			continue
		}

		links = min(links+foldGrowth, foldLinks)
		fold := &pb.FoldVisits{Links: links}
		urgent := journal.Bytes >= urgentBytes || fsm.VisitLag(journal, t.Now()) >= urgentLag
		if urgent {
			fold.Links *= 2
		}

		err = t.Propose(ctx, &pb.Command{Op: &pb.Command_FoldVisits{FoldVisits: fold}})
		t.folds.isDiskFull.Store(errors.Is(err, failure.ErrDiskFull))
		if err != nil {
			cancelable.Sleep(ctx, foldTick)
		} else if !urgent {
			cancelable.Sleep(ctx, min(time.Since(start), time.Second)) // leave half of the time to other writes
		}
	}
}

// foldSignals connect FoldVisits with those who wait for it.
type foldSignals struct {
	isAwaited  atomic.Bool
	isDiskFull atomic.Bool // the last fold has failed for that reason
}

// HurryFolds makes FoldVisits start its next round within a foldTick. It returns failure.ErrDiskFull if the folds
// fail for lack of space, so that waiting is useless.
func (t *Tasks) HurryFolds() error {
	t.folds.isAwaited.Store(true)
	if t.folds.isDiskFull.Load() {
		return failure.ErrDiskFull
	}
	return nil
}

// round folds the rows that the journal had at its start. The zero value starts at once, so
// changes of the leader cannot put it off.
type round struct {
	end, next      uint64 // VisitJournal.Next at the start, and when it last changed
	started, grown time.Time
}

// isDue reports whether to fold now. It starts the next round if it is time.
func (r *round) isDue(journal *pb.VisitJournal, now time.Time) bool {
	if journal.Next != r.next {
		r.next, r.grown = journal.Next, now
	}
	restored := r.end > r.next
	if restored || now.Sub(r.started) >= roundPeriod || now.Sub(r.grown) >= calmAfter || journal.Bytes >= urgentBytes {
		r.end, r.started = r.next, now
	}
	return journal.First < r.end
}
