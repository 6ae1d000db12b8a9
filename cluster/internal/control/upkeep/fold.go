package upkeep

import (
	"context"
	"time"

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
	for ctx.Err() == nil {
		start := time.Now()
		journal, err := t.Machine.VisitJournal()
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

		if t.Propose(ctx, &pb.Command{Op: &pb.Command_FoldVisits{FoldVisits: fold}}) != nil {
			cancelable.Sleep(ctx, foldTick)
		} else if !urgent {
			cancelable.Sleep(ctx, min(time.Since(start), time.Second)) // leave half of the time to other writes
		}
	}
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
