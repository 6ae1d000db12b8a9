package membership

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestARemovalMustLeaveAHealthyMajority(t *testing.T) {
	for text, sick := range map[string]parttest.Node{
		"no answer":           {Down: true},
		"disk full":           {Fault: "disk full"},
		"its log is at index": {Lag: 1},
		"gets a snapshot":     {Unreplicated: errors.New("gets a snapshot")},
	} {
		t.Run(text, func(t *testing.T) {
			withLeader(t, "n1 n2 n3 n4", func(t *testing.T, l *leader) {
				l.join(joining("n5")) // a healthy non-voter does not count
				l.Set("n4", sick)
				if err := l.m.Remove(t.Context(), "n2", false); err != nil || !l.row("n2").Removed {
					t.Fatalf("two of three remain healthy: got %v, %v; want Removed = true and no error",
						err, l.row("n2"))
				}
				check.ErrorIs(t, l.m.Remove(t.Context(), "n3", false), failure.ErrRefused, text)
				l.want("n1 n3 n4 (n5)")
				if err := l.m.Remove(t.Context(), "n3", true); err != nil {
					t.Fatalf("with force: %v", err)
				}
				l.want("n1 n4 (n5)")
			})
		})
	}
}

func TestAVoterThatLagsBrieflyIsHealthy(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		l.Set("n2", parttest.Node{Lag: 1})
		time.AfterFunc(storeWithin/2, func() { l.Set("n2", parttest.Node{}) })
		if err := l.m.Remove(t.Context(), "n3", false); err != nil {
			t.Fatal(err)
		}
	})
}

func TestTheLastVoterIsNotRemovedEvenByForce(t *testing.T) {
	withLeader(t, "n1", func(t *testing.T, l *leader) {
		l.join(joining("n2"))
		check.ErrorIs(t, l.m.Remove(t.Context(), "n1", true), failure.ErrRefused, "last voter")
	})
}

func TestTheLeaderLeavesItsOwnRemovalToItsSuccessor(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		check.ErrorIs(t, l.m.Remove(t.Context(), "n1", false), failure.ErrNotLeader, "")
		l.want("n1 n2 n3")
		if l.transfers != 1 {
			t.Errorf("%d transfers, want 1", l.transfers)
		}
	})
}

func TestAnInterruptedRemovalIsCompletedByTheNext(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		l.FailNext(failure.ErrNotLeader)
		check.ErrorIs(t, l.m.Remove(t.Context(), "n3", false), fsm.ErrOutcomeUnknown, "not recorded yet")
		if err := l.m.Remove(t.Context(), "n3", false); err != nil || !l.row("n3").Removed {
			t.Fatalf("got %v, %v; want Removed = true and no error", err, l.row("n3"))
		}
		check.ErrorIs(t, l.m.Remove(t.Context(), "n3", false), failure.ErrUnknownNode, "n3")
	})
}

func TestDeadMembersAreRemovedDownToThreeVoters(t *testing.T) {
	const after = 6 * deadTick
	withLeader(t, "n1 n2 n3 n4 n5", func(t *testing.T, l *leader) {
		parttest.Go(t, func(ctx context.Context) { l.m.RemoveDead(ctx, after) })
		l.Set("n2", parttest.Node{Fault: "disk full"}) // it answers, so it is not dead
		time.Sleep(deadTick / 2)
		for range 3 { // each answer restarts the count
			l.Set("n5", parttest.Node{Down: true})
			time.Sleep(after - deadTick)
			l.Set("n5", parttest.Node{})
			time.Sleep(deadTick)
		}
		l.want("n1 n2 n3 n4 n5")
		l.Set("n2", parttest.Node{})
		for _, id := range []string{"n5", "n4", "n3"} {
			l.Set(id, parttest.Node{Down: true})
			time.Sleep(2 * after)
		}
		l.want("n1 n2 n3")
		if count := l.m.DeadRemoved(); count != 2 {
			t.Errorf("%d removals are counted, want 2", count)
		}
	})
}

func TestAMemberThatAnswersAgainIsNotRemovedAsDead(t *testing.T) {
	withLeader(t, "n1 n2 n3 n4", func(t *testing.T, l *leader) {
		check.ErrorIs(t, l.m.removeOneDead(t.Context(), l.Servers()[3]), failure.ErrRefused, "answers again")
	})
}
