package upkeep

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	foldTick  = 250 * time.Millisecond // how often the leader looks at an empty journal
	foldLinks = 512                    // in a relaxed fold; an urgent one has four times as many

	// While visits arrive, a fold is followed by a pause this many times as long. That leaves the time to redirects,
	// and the visits of a link pile up and are folded together.
	busyPause = 11
	// calmAfter is the time without new rows after which the leader uses half of its time.
	calmAfter = 2 * time.Second
	// The pauses shrink as the journal gets older or larger. At these values there are none.
	urgentLag   = 5 * time.Minute
	urgentBytes = fsm.MaxVisitJournal / 2
)

// FoldVisits moves the visits in the journal to their links.
func (t *Tasks) FoldVisits(ctx context.Context) {
	var next uint64
	var grown time.Time
	for ctx.Err() == nil {
		journal, err := t.Machine.VisitJournal()
		if err != nil || journal.First == journal.Next {
			await.Sleep(ctx, foldTick)
			continue
		}
		start := time.Now()
		if journal.Next != next {
			next, grown = journal.Next, start
		}
		links, pause := foldPace(journal.Bytes, fsm.VisitLag(journal, t.Now()), start.Sub(grown) >= calmAfter)
		if t.Propose(ctx, &pb.Command{Op: &pb.Command_FoldVisits{FoldVisits: &pb.FoldVisits{Links: links}}}) != nil {
			await.Sleep(ctx, foldTick)
			continue
		}
		await.Sleep(ctx, min(time.Duration(pause*float64(time.Since(start))), time.Second))
	}
}

// foldPace returns the size of the next fold, and the pause after it as a multiple of its duration.
func foldPace(bytes uint64, lag time.Duration, calm bool) (links uint32, pause float64) {
	urgency := min(1, max(float64(bytes)/urgentBytes, float64(lag)/float64(urgentLag)))
	if pause = busyPause * (1 - urgency); calm {
		pause = min(pause, 1)
	}
	return uint32(foldLinks * (1 + 3*urgency)), pause
}
