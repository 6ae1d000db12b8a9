package membership

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A program that embeds a node need not exit when that is removed.
func TestARemovedNodeThatKeepsRunningServesNoLinks(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		fatal := make(chan error, 1)
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			cfg.Fatal = func(err error) { fatal <- err }
		})
		leader := c.WaitLeader()
		gone := c.Node(c.Followers(leader)[0])
		key := harness.MustCreate(t, gone, harness.LinkTo("http://example.com/"))
		c.WaitRegistered(t)

		if err := c.Node(leader).Remove(harness.Patient(t), gone.ID(), false); err != nil {
			t.Fatal(err)
		}
		check.AwaitTrue(t, "the node learns of its removal", func() bool { return len(fatal) > 0 })

		err := <-fatal
		if text := err.Error(); !strings.HasPrefix(text, "this node was removed by an admin: ") ||
			strings.Contains(text, "conflict") {
			t.Errorf("the node says %q, want that an admin has removed it", text)
		}
		if !errors.Is(err, fsm.ErrNodeConflict) || !errors.As(err, new(*cluster.RefusedError)) {
			t.Errorf("got %#v, want a RefusedError with ErrNodeConflict", err)
		}

		if checks := gone.Ready(); !slices.ContainsFunc(checks, func(c cluster.Check) bool { return c.Failed }) {
			t.Errorf("Ready = %+v, want a check that is Failed", checks)
		}
		if _, link, err := gone.Link(t.Context(), cluster.Local, key); !errors.Is(err, cluster.ErrStopped) {
			t.Errorf("Link = %v, %v, want ErrStopped", link, err)
		}
	})
}

// wantNoLocalReads checks that a node which was refused does not answer from its own state.
func wantNoLocalReads(t *testing.T, n *cluster.Node) {
	t.Helper()
	if _, err := n.Keyspaces(t.Context(), cluster.Local); !errors.Is(err, cluster.ErrStopped) {
		t.Errorf("Keyspaces of %s = %v, want ErrStopped", n.ID(), err)
	}
}

// Appends tell a node its age only from the second one on.
func TestANodeThatHasCaughtUpKnowsItsAge(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, harness.RareHeartbeats)
		c.Net.Delay("n1", "n2", 20*time.Millisecond)
		n := c.RunJoining("n2", nil)

		for start := time.Now(); !harness.IsReady(n); time.Sleep(time.Millisecond) {
			for _, c := range n.Ready() {
				if strings.Contains(c.Detail, "its state may be") {
					t.Fatalf("a new node says %q", c.Detail)
				}
			}
			if time.Since(start) > time.Minute {
				t.Fatalf("not ready: %+v", n.Ready())
			}
		}
	})
}

func TestACutBetweenFollowersIsLoggedOnce(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var log harness.LogBuffer
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Name: cfg.NodeID, Output: &log})
		})
		followers := c.Followers(c.WaitLeader())

		c.Net.CutBoth(followers[0], followers[1])
		time.Sleep(30 * time.Second)
		c.Heal()
		time.Sleep(15 * time.Second)

		for _, text := range []string{"cannot call a voter", "does not answer (timed out)", "a voter answers again"} {
			if got := strings.Count(log.String(), text); got != 2 {
				t.Errorf("%q is logged %d times, want once by each follower:\n%s", text, got, log.String())
			}
		}
	})
}

// With this round trip, a connection and its handshake take more than a second.
func TestALongHeartbeatAllowsSlowHandshakes(t *testing.T) {
	const roundTrip = 800 * time.Millisecond
	check.Bubble(t, func(t *testing.T) {
		c := harness.New(t, 2, func(cfg *cluster.Config) {
			cfg.Heartbeat, cfg.Election = 6*roundTrip, 6*roundTrip
		})
		for _, from := range []string{"n1", "n2", "n3"} {
			for _, to := range []string{"n1", "n2", "n3"} {
				if from != to {
					c.Net.Delay(from, to, roundTrip/2)
				}
			}
		}

		c.Run("n1")
		c.Run("n2")
		time.Sleep(time.Minute)
		c.RunJoining("n3", nil)
		time.Sleep(time.Minute)

		status := c.Status(t)
		if len(status.Nodes) != 3 {
			t.Fatalf("the members are %+v, want three", status.Nodes)
		}
		for _, n := range status.Nodes {
			if !n.Healthy || n.Role == cluster.RoleNonvoter {
				t.Errorf("got %+v, want a healthy voter", n)
			}
		}
	})
}
