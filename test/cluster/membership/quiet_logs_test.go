package membership

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// warningsTo makes a node with the product's timeouts log its warnings and errors to log.
func warningsTo(log *harness.LogBuffer) func(*cluster.Config) {
	return func(cfg *cluster.Config) {
		harness.RareHeartbeats(cfg)
		cfg.Logger = hclog.New(&hclog.LoggerOptions{Name: cfg.NodeID, Level: hclog.Warn, Output: log})
	}
}

// An admin who sees warnings after every planned change learns to ignore them.
func TestPlannedChangesLogNoWarning(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*testing.T, *harness.Cluster){
		"join":                  joinVoterAndReplica,
		"join with a snapshot":  joinWithSnapshot,
		"transfer":              func(t *testing.T, c *harness.Cluster) { c.Transfer(t) },
		"rolling restart":       func(t *testing.T, c *harness.Cluster) { restartInTurn(t, c, 0) },
		"slow rolling restart":  func(t *testing.T, c *harness.Cluster) { restartInTurn(t, c, 10*time.Second) },
		"restart of all":        restartAll,
		"removal of a follower": func(t *testing.T, c *harness.Cluster) { removeAndAwaitExit(t, c, c.Followers(c.Leader())[0]) },
		"removal of the leader": func(t *testing.T, c *harness.Cluster) { removeAndAwaitExit(t, c, c.Leader()) },
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var log harness.LogBuffer
				c := harness.Start(t, 3, func(cfg *cluster.Config) {
					warningsTo(&log)(cfg)
					harness.ShortLog(cfg)
				})
				c.WaitRegistered(t)
				spreadOut(c, 90*time.Millisecond)
				takeKeysEverywhere(t, c)

				change(t, c)

				// Some warnings come only after a while.
				time.Sleep(25 * time.Second)
				c.CheckWrites(t)
				check.Equal(t, log.String(), "")
			})
		})
	}
}

// spreadOut delays all messages, so that the steps of a change overlap, and a new connection is slow.
func spreadOut(c *harness.Cluster, oneWay time.Duration) {
	ids := []string{"n1", "n2", "n3", "n4", "n5"}
	for _, from := range ids {
		for _, to := range ids {
			if from != to {
				c.Net.Delay(from, to, oneWay)
			}
		}
	}
}

// takeKeysEverywhere keeps requests in flight until the test ends.
func takeKeysEverywhere(t *testing.T, c *harness.Cluster) {
	load := harness.NewLoad(t, c)
	for _, id := range c.Up() {
		load.Client(id, func(ctx context.Context, n *cluster.Node) bool {
			time.Sleep(200 * time.Millisecond)
			_, err := n.TakeKeys(ctx, cluster.TakeRequest{Count: 7})
			return err == nil
		})
	}
	load.Progress(3)
}

func joinVoterAndReplica(t *testing.T, c *harness.Cluster) {
	c.RunJoining("n4", nil)
	c.RunJoining("n5", func(cfg *cluster.Config) { cfg.NonVoter = true })
	c.WaitRole(t, "n4", harness.Voter)
	c.WaitReady(t)
}

func joinWithSnapshot(t *testing.T, c *harness.Cluster) {
	c.WaitSnapshot(t, map[string]string{}, c.Up()...)
	joinVoterAndReplica(t, c)
}

// stopAsAProcess stops a node as 'kgs serve' does.
func stopAsAProcess(c *harness.Cluster, id string) {
	c.Node(id).HandOver(context.Background())
	c.Stop(id)
}

func restartInTurn(t *testing.T, c *harness.Cluster, away time.Duration) {
	leader := c.Leader()
	for _, id := range append(c.Followers(leader), leader) {
		stopAsAProcess(c, id)
		time.Sleep(away)
		c.Restart(id)
		c.WaitReady(t)
		c.WaitHealthy(t)
	}
}

func restartAll(t *testing.T, c *harness.Cluster) {
	ids := c.Up()
	var stopping sync.WaitGroup
	for _, id := range ids {
		stopping.Go(func() { stopAsAProcess(c, id) })
	}
	stopping.Wait()

	for _, id := range ids {
		c.Restart(id)
		time.Sleep(2 * time.Second)
	}
	c.WaitReady(t)
}

func removeAndAwaitExit(t *testing.T, c *harness.Cluster, id string) {
	check.NoError(t, c.Node(c.Followers(id)[0]).Remove(harness.Patient(t), id, false))
	c.WaitFatal(t, id, "was removed")
	c.Stop(id)
}

// The voters do not call a replica, so only the leader can report it.
func TestAMemberThatStaysAwayIsLoggedOnce(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var log harness.LogBuffer
		c := harness.Start(t, 1, warningsTo(&log))
		c.RunJoining("n2", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitReady(t)

		c.Stop("n2")
		time.Sleep(2 * time.Minute)

		check.Contains(t, log.String(), "a member gets no log entries", "node=n2", "connection refused")
		check.Equal(t, strings.Count(log.String(), "\n"), 1)
	})
}

// With a wrong MTU, heartbeats still arrive, so the member is never away.
func TestAMemberThatGetsOnlyHeartbeatsIsLogged(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var log harness.LogBuffer
		c := harness.Start(t, 3, warningsTo(&log))
		c.WaitRegistered(t)
		leader := c.Leader()
		follower := c.Followers(leader)[0]

		c.Net.DropLarge(leader, follower)
		harness.MustCreate(t, c.Node(leader), harness.LinkTo("https://a.example/"+strings.Repeat("x", 2000)))
		time.Sleep(30 * time.Second)

		check.Contains(t, log.String(), "failed to appendEntries to", follower+":9080", "i/o timeout")
	})
}
