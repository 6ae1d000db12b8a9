package requests

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Raft's own log entries never reach the state machine. A read that waits for raft's commit index would hang
// if nobody writes. Here, the last entry is such an entry, a configuration change.
func TestP6_AReadOnAnIdleClusterAfterAnElection(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.RareHeartbeats)
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
		reads := func(when string) {
			t.Helper()
			<-time.After(10 * time.Second) // idle: the leader's first lease was committed long ago
			for _, id := range c.Up() {
				if _, _, err := c.Node(id).Link(harness.Within(t, time.Second), cluster.Linearizable, key); err != nil {
					t.Errorf("%s, through %s: %v", when, id, err)
				}
			}
		}
		for range 3 {
			old := c.WaitLeader()
			c.Kill(old)
			c.WaitLeader()
			c.Restart(old)
			reads("after an election")
		}
		c.RunJoining("n4", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitRole(t, "n4", harness.Nonvoter)
		reads("after a change of the members")
	})
}

// Followers learn the commit index with the next entry. If there is none, the leader sends it within
// milliseconds, not with the next heartbeat.
func TestFollowersLearnOfACommitSoon(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		for range 20 {
			<-time.After(time.Second)
			harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
			written, index := time.Now(), c.Node(leader).Machine().Applied()
			for _, other := range c.Followers(leader) {
				if err := c.Node(other).Machine().WaitApplied(harness.Patient(t), index); err != nil {
					t.Fatal(err)
				}
			}
			if late := time.Since(written); late > 20*time.Millisecond { // virtual time only advances while everything waits
				t.Errorf("an idle follower shows a write after %s, want at most %v",
					late, 20*time.Millisecond)
			}
		}
	})
}

// A client of a follower waits for messages only, and never for a timer. Nothing else happens that would tell
// the follower the commit index.
func TestAFollowerAnswersAsSoonAsItKnows(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		leader := c.WaitLeader()
		harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/first"))
		for _, id := range c.Up() {
			<-time.After(time.Second) // idle
			start := time.Now()
			key := harness.MustCreate(t, c.Node(id), harness.LinkTo("http://example.com/"))
			want := "http://example.com/"
			if _, link, err := c.Node(c.Followers(id)[0]).Link(harness.Patient(t), cluster.Linearizable, key); err != nil || link.Url != want {
				t.Errorf("got %v, %v; want Url = %q and no error", link, err, want)
			}
			if waited := time.Since(start); waited > 0 {
				t.Errorf("through %s, with leader %s: waited %s; want 0", id, leader, waited)
			}
		}
	})
}
