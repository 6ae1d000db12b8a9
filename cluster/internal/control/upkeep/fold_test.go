package upkeep

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestFoldsComeInRounds(t *testing.T) {
	var r round
	for _, step := range []struct {
		name               string
		second             int64
		first, next, bytes uint64
		want               bool
	}{
		{"a new leader", 0, 0, 10, 1, true},
		{"the round goes on", 1, 9, 20, 1, true},
		{"later rows wait", 2, 10, 30, 1, false},
		{"they still wait", 59, 10, 40, 1, false},
		{"the next round", 60, 10, 50, 1, true},
		{"its end", 61, 50, 60, 1, false},
		{"a second without visits", 62, 50, 60, 1, false},
		{"two of them", 63, 50, 60, 1, true},
		{"an empty journal", 64, 60, 60, 0, false},
		{"a large journal", 65, 60, 70, fsm.MaxVisitJournal / 2, true},
		{"an empty one from a backup", 66, 5, 5, 0, false},
		{"new rows after the restore", 67, 5, 8, 1, false},
	} {
		if got := r.isDue(&pb.VisitJournal{
			First: step.first,
			Next:  step.next,
			Bytes: step.bytes,
		}, time.Unix(step.second, 0)); got != step.want {
			t.Errorf("%s: due is %t, want %t", step.name, got, step.want)
		}
	}
}

// The journal stays small, but the folds do not catch up with it. Each takes a round trip of 100 ms.
func TestFoldsSpeedUpBeforeVisitsAreTwoMinutesOld(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		start, links := time.Now(), map[time.Duration]uint32{}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		log := parttest.NewLog(t)
		visit := &pb.VisitGroup{Keys: []string{"a"}, Counts: []uint64{1}, Latest: []uint32{0}}
		log.Must(&pb.Command{Op: &pb.Command_RecordVisits{RecordVisits: &pb.RecordVisits{
			Source: 1,
			Number: 1,
			Links:  []*pb.VisitGroup{visit},
		}}})
		tasks := Tasks{
			Members:    members{},
			Leadership: parttest.LeaderIn(1),
			Proposer:   log,
			Machine:    log.Machine,
			Now:        time.Now,
		}
		log.Intercept(func(cmd *pb.Command, _ func() []propose.Answer) []propose.Answer {
			links[time.Since(start).Truncate(time.Second)] += cmd.GetFoldVisits().GetLinks()
			time.Sleep(100 * time.Millisecond)
			return []propose.Answer{{Result: &pb.Result{}}}
		})
		tasks.FoldVisits(ctx)
		check.Less(t, links[0], foldLinks/4) // the caches may be cold
		if early, late := links[70*time.Second], links[100*time.Second]; early != 5*foldLinks || late != 20*foldLinks {
			t.Errorf("%d links per second at first, and %d later; want %v and %v",
				early, late, 5*foldLinks, 20*foldLinks)
		}
	})
}

func TestThoseWhoWaitForFoldsLearnOfFullDisks(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		visit := &pb.VisitGroup{Keys: []string{"a"}, Counts: []uint64{1}, Latest: []uint32{0}}
		l.Must(&pb.Command{Op: &pb.Command_RecordVisits{RecordVisits: &pb.RecordVisits{Source: 1, Number: 1, Links: []*pb.VisitGroup{visit}}}})

		l.FailNext(failure.ErrDiskFull)
		parttest.Go(t, l.tasks.FoldVisits)
		time.Sleep(foldTick / 2)
		check.ErrorIs(t, l.tasks.HurryFolds(), failure.ErrDiskFull)

		time.Sleep(foldTick)
		check.NoError(t, l.tasks.HurryFolds())
	})
}
