package leadership

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A snapshot can block a shutdown. Every step of a shutdown has a deadline.
//
// A shutdown must end in time no matter what is in progress. Here these are requests, frequent snapshots, and
// streams to followers that have fallen behind.
func TestShutdownsUnderLoad(t *testing.T) {
	t.Parallel()
	const limit = 5 * time.Second // shorter than the timeouts of supervisors
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			harness.ShortLog(cfg)
			cfg.SnapshotInterval = 5 * time.Millisecond
		})
		l := harness.NewLoad(t, c)
		for _, id := range c.Up() {
			l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
				<-time.After(5 * time.Millisecond)
				return harness.Create(ctx, n, harness.LinkTo("http://example.com/"), nil).Err == nil
			})
		}
		for i := range 45 {
			l.Progress(5)
			victim := c.WaitLeader()
			if i%3 == 0 {
				victim = c.Followers(victim)[0]
			}
			start := time.Now()
			c.Stop(victim)
			if took := time.Since(start); took > limit {
				t.Errorf("round %d: %s stopped after %s, want at most %v", i, victim, took, limit)
			}
			l.Progress(20) // the stopped node falls behind
			c.Restart(victim)
		}
		l.End()
		c.WaitEqual(t)
	})
}

// Raft reports a leadership transfer as done before the successor has won. A stopping leader waits until the
// successor leads, so that the followers start no second election.
//
// The successor's requests for votes are slower than the news that the leader has exited.
func TestAStoppingLeaderCausesOneElection(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks, log := harness.MemDisks{}, &harness.LogBuffer{}
		c := harness.Start(t, 2, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Warn})
		})
		leader := c.WaitLeader()
		successor := c.Followers(leader)[0] // the oldest member, if all logs are level
		others := []string{"n3", "n4", "n5"}
		for _, id := range others {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}
		time.Sleep(5 * time.Second)
		for _, id := range others {
			c.Net.Delay(successor, id, 40*time.Millisecond)
		}
		c.Stop(leader)
		time.Sleep(time.Second)
		if want := "starting an election"; c.Leader() != successor || strings.Contains(log.String(), want) {
			t.Errorf("a follower has competed with %s, and %s leads; want %s and no %q in log:\n%s",
				successor, c.Leader(), successor, want, log)
		}
	})
}
