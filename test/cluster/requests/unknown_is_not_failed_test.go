package requests

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The leader is isolated after it has received a client's request. The result is an unknown outcome, and a
// later retry has one effect.
func TestP10_AnIsolatedLeaderSaysThatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		for round := range 3 {
			leader := c.WaitLeader()
			n := c.Node(leader)
			alias := fmt.Sprintf("uncertain-%d", round)
			synctest.Wait() // behind an entry that cannot commit, the request would never be proposed
			c.Isolate(leader)
			o := harness.Create(harness.Within(t, 600*time.Millisecond), n, harness.AliasTo(alias, "http://example.com/"), harness.Idem(alias))
			check.ErrorIs(t, o.Err, fsm.ErrOutcomeUnknown)
			unknown, ok := errors.AsType[*cluster.UnknownOutcomeError](o.Err)
			check.True(t, ok, "the error is an UnknownOutcomeError")
			check.NotEqual(t, unknown.Request, "")

			c.Heal()
			again := harness.Create(harness.Patient(t), n, harness.AliasTo(alias, "http://example.com/"), harness.Idem(alias))
			if again.Err != nil {
				t.Fatalf("repeat: %v", again.Err)
			}
			c.CheckLinks(t, map[string]string{alias: "http://example.com/"})
		}
	})
}

// A request that was certainly not proposed does not return an unknown outcome.
func TestP10_WithoutALeaderNothingHappens(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.Kill("n1")
		c.Kill("n2")
		check.AwaitTrue(t, "no leader", func() bool {
			s, err := c.Node("n3").Status(t.Context())
			return err == nil && s.Leader == ""
		})
		o := harness.Create(harness.Within(t, 300*time.Millisecond), c.Node("n3"), harness.AliasTo("never", "http://example.com/"), nil)
		if !errors.Is(o.Err, cluster.ErrNoLeader) || errors.Is(o.Err, fsm.ErrOutcomeUnknown) {
			t.Errorf("got %+v, want ErrNoLeader and not ErrOutcomeUnknown", o)
		}
		if _, err := c.Node("n3").TakeKeys(harness.Within(t, 300*time.Millisecond), cluster.TakeRequest{Count: 1}); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("take: got %v, want ErrNoLeader", err)
		}
	})
}

// "Leadership lost" does not say whether a command was committed. kgs retries by request id, or reports an unknown
// outcome.
//
// Clients with short deadlines create each alias once while faults of all kinds occur. Afterwards,
// acknowledged links exist, failed ones do not, and those of unknown outcome may or may not.
func TestP10_AcknowledgedIsThereAndFailedIsNot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		l := harness.NewLoad(t, c)
		var mu sync.Mutex
		outcomes := map[string]error{}
		for _, id := range c.Up() {
			for client := range 3 {
				var number atomic.Int64
				l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
					alias := fmt.Sprintf("%s-%d-%d", id, client, number.Add(1))
					impatient, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
					defer cancel()
					o := harness.Create(impatient, n, harness.AliasTo(alias, "http://example.com/"+alias), nil)
					mu.Lock()
					defer mu.Unlock()
					outcomes[alias] = o.Err
					return o.Err == nil
				})
			}
		}
		l.Progress(20)
		for _, f := range harness.Faults {
			f.Run(t, c, func() { l.Progress(20) })
			l.Progress(20)
		}
		l.End()
		c.WaitEqual(t)
		counts := map[string]int{}
		for alias, err := range outcomes {
			kind := checkOutcome(t, c.Node("n1"), alias, err)
			counts[kind]++
		}
		t.Log(counts)
		if counts["acknowledged"] == 0 || counts["unknown"] == 0 {
			t.Errorf("outcomes %v: the test has proved nothing, want both acknowledged and unknown ones",
				counts)
		}
	})
}

func checkOutcome(t *testing.T, n *cluster.Node, alias string, outcome error) string {
	t.Helper()
	link, err := n.Machine().Link(alias)
	if err == nil && link.Url != "http://example.com/"+alias {
		t.Errorf("%s leads to %s", alias, link.Url)
	}
	switch {
	case errors.Is(outcome, fsm.ErrOutcomeUnknown):
		return "unknown"
	case outcome != nil:
		if err == nil {
			t.Errorf("%s: the creation returned %v, but the link exists", alias, outcome)
		}
		return "failed"
	default:
		if err != nil {
			t.Errorf("%s: acknowledged, but the lookup returned %v", alias, err)
		}
		return "acknowledged"
	}
}
