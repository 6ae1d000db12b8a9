package upkeep

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

type leader struct {
	*parttest.Log
	tasks *Tasks
}

func withLeader(t *testing.T, test func(*testing.T, *leader)) {
	check.Bubble(t, func(t *testing.T) {
		l := &leader{Log: parttest.NewLog(t)}
		l.tasks = &Tasks{
			Members:    members{},
			Leadership: parttest.LeaderIn(1),
			Proposer:   l.Log,
			Machine:    l.Machine,
			Now:        l.Now,
		}
		test(t, l)
	})
}

// wantFinished runs a task that has work to do, and refuses its first command. The task must try again although
// the state has not changed, and then write no more.
func (l *leader) wantFinished(t *testing.T, task func(context.Context), finished func() bool) {
	t.Helper()
	if finished() {
		t.Fatal("this test shows nothing: there is no work")
	}
	l.FailNext(failure.ErrBusy)
	parttest.Go(t, task)
	time.Sleep(5 * time.Second)
	if !finished() {
		t.Error("the work is not finished")
	}
	applied := l.Machine.Applied()
	time.Sleep(time.Minute)
	if l.Machine.Applied() != applied {
		t.Errorf("%d entries without work", l.Machine.Applied()-applied)
	}
}

func TestOnlyALeaderThatIsNotPausedProposes(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		paused := parttest.LeaderIn(1)
		paused.Pause()
		for _, state := range []*parttest.Leadership{{}, paused} {
			l.tasks.Leadership = state
			if err := l.tasks.Propose(t.Context(), IndexCommand(0x10)); !errors.Is(err, failure.ErrNotLeader) {
				t.Errorf("serves: %t, paused: %t: got %v; want ErrNotLeader",
					state.Serves(), state.Paused(), err)
			}
		}
		paused.Unpause()
		if err := l.tasks.Propose(t.Context(), IndexCommand(0x10)); err != nil {
			t.Error(err)
		}
	})
}

func createLink(alias string, tags ...string) *pb.Command {
	return &pb.Command{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Alias: alias, Link: &pb.Link{Url: "https://a.example/", Tags: tags}}}}
}

func TestAliasesAreClaimedInANewKeySpace(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		const aliases = 1001 // more than one command claims
		var links []*pb.Command
		for i := range aliases {
			links = append(links, createLink(fmt.Sprintf("a%07d", i)))
		}
		l.Must(links...)
		l.Must(&pb.Command{Op: &pb.Command_CreateKeyspace{CreateKeyspace: &pb.CreateKeyspace{
			Keyspace: &pb.Keyspace{
				Name:           "new",
				Alphabet:       keyspace.Base62,
				Length:         8,
				PermutationKey: make([]byte, keyspace.CipherKeySize),
			},
		}}})
		l.wantFinished(t, l.tasks.ClaimAliases, func() bool { return l.Keyspace("new").Used == aliases })
	})
}

func TestAStartedIndexIsCompleted(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		var links []*pb.Command
		for i := range 300 { // more rows than one command writes
			links = append(links, createLink(fmt.Sprint("link-", i), strings.Split("abcdefghijklmnop", "")...))
		}
		l.Must(links...)
		l.Must(IndexCommand(0x61)) // the newest links of each tag in each domain
		l.wantFinished(t, l.tasks.BuildIndexes, func() bool {
			left, err := l.Machine.IncompleteIndexes()
			return err == nil && len(left) == 0
		})
	})
}

// With millions of links, no client retries often enough to build the whole index.
func TestTheURLIndexIsCompletedWithoutFurtherRequests(t *testing.T) {
	withLeader(t, func(t *testing.T, l *leader) {
		var links []*pb.Command
		for i := range 5001 { // more than one entry indexes
			links = append(links, createLink(fmt.Sprint("link-", i)))
		}
		l.Must(links...)

		find := createLink("")
		find.GetCreateLink().FindIfExists = true
		check.ErrorIs(t, l.tasks.Propose(t.Context(), find), fsm.ErrURLsNotIndexed)

		l.wantFinished(t, l.tasks.BuildIndexes, func() bool {
			mayExist, err := l.Machine.HasURL("https://example.com/no-link")
			return err == nil && !mayExist
		})
	})
}

func TestWhenAWebhookIsSwept(t *testing.T) {
	const interval = 10_000
	now := time.UnixMilli(1_000_000)
	endsIn := func(ms int64) *pb.WebhookPeriod { return &pb.WebhookPeriod{Number: 7, To: now.UnixMilli() + ms} }
	periods := func(p ...*pb.WebhookPeriod) *pb.Webhook { return &pb.Webhook{Interval: interval, Periods: p} }
	period, events := &pb.SweepWebhook{Period: 7}, &pb.SweepWebhook{}
	for name, c := range map[string]struct {
		hook *pb.Webhook
		op   *pb.SweepWebhook
		wait time.Duration
	}{
		"idle":                   {periods(), nil, fsm.MaxWebhookInterval},
		"a period is open":       {periods(endsIn(3000)), nil, 3 * time.Second},
		"it has ended":           {periods(endsIn(0)), period, 0},
		"it ends much too late":  {periods(endsIn(3 * interval)), period, 0},
		"the next one has begun": {periods(endsIn(3000), endsIn(4000)), period, 0},
		"its sweep is not complete": {periods(&pb.WebhookPeriod{
			Number: 7,
			To:     now.UnixMilli() + 1,
			Next:   "a",
		}), period, 0},
		"events are discarded": {&pb.Webhook{Head: 2, Swept: 1}, events, 0},
		"deleted":              {&pb.Webhook{Deleted: true}, events, 0},
	} {
		if op, wait := nextSweep(c.hook, now); !proto.Equal(op, c.op) || wait != c.wait {
			t.Errorf("%s: got %v, %s; want %v and %s", name, op, wait, c.op, c.wait)
		}
	}
}
