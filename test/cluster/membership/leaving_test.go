package membership

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A running node is removed. It asks the other members whether it still belongs to the cluster, because with
// long heartbeats it would notice the leader's silence too late.
func TestANodeThatLeavesHearsOfItsRemoval(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		left := make(chan error, 1)
		var c *harness.Cluster
		c = harness.Start(t, 3, func(cfg *cluster.Config) {
			id := cfg.NodeID
			cfg.Heartbeat, cfg.Election = 5*time.Second, 5*time.Second
			cfg.Leave = func() { go func() { left <- c.Node(id).Left(t.Context()) }() }
		})
		gone := c.Followers(c.Leader())[0]
		if err := c.Node(c.Followers(gone)[0]).Remove(harness.Patient(t), gone, false); err != nil {
			t.Fatal(err)
		}
		if err := <-left; !errors.As(err, new(*cluster.RefusedError)) {
			t.Errorf("%s ended with: got %v, want a *cluster.RefusedError", gone, err)
		}
		c.Kill(gone)
	})
}

// n1 leads at first, so it must hand over before it is removed.
func TestP9_APlannedRemovalFailsNoRequest(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]plannedRemoval{
		"the leader":                    {gone: "n1", through: "n3", write: 5 * time.Millisecond},
		"a slow leader":                 {gone: "n1", through: "n3", write: 80 * time.Millisecond},
		"a slow leader through itself":  {gone: "n1", through: "n1", write: 80 * time.Millisecond},
		"a follower with long requests": {gone: "n2", through: "n1", write: 80 * time.Millisecond, drain: 5 * time.Second},
	} {
		t.Run(name, func(t *testing.T) { check.Bubble(t, r.run) })
	}
}

// plannedRemoval removes a node that has clients.
type plannedRemoval struct {
	gone, through string
	write         time.Duration // how long the node's disk takes for a write
	drain         time.Duration // how long its clients go on after it was asked to leave
}

func (r plannedRemoval) run(t *testing.T) {
	disks := harness.MemDisks{}
	leave := make(chan struct{})
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		harness.RareHeartbeats(cfg)
		cfg.Leave = func() { close(leave) }
	})
	c.TransferTo(t, "n1")
	disks[r.gone].Slow(r.write)

	known := harness.Create(harness.Patient(t), c.Node(r.gone), harness.LinkTo("http://example.com/"), nil)
	check.NoError(t, known.Err)
	load := harness.NewLoad(t, c)
	harness.Unfailing(t, load, r.gone, known.Key)
	load.Progress(20)

	removed := make(chan error, 1)
	ctx := harness.Patient(t)
	go func() { removed <- c.Node(r.through).Remove(ctx, r.gone, false) }()
	select {
	case <-leave:
	case err := <-removed:
		t.Fatalf("the removal ended with %v before %s began to leave", err, r.gone)
	}

	// Do what the node's process would.
	time.Sleep(r.drain)
	load.End()
	check.Contains(t, fmt.Sprint(c.Node(r.gone).Left(ctx)), "was removed")
	check.NoError(t, <-removed)
}

func TestANodeThatNeverEndsItsRequestsIsRemoved(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			cfg.Leave = func() {}
		})
		c.Remove(t, c.Followers(c.WaitLeader())[0])
	})
}

func TestARetryDuringTheDrainHearsOfTheRemoval(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			cfg.Leave = func() {}
		})
		c.WaitRegistered(t)
		leader := c.Node(c.WaitLeader())
		gone := c.Followers(leader.ID())[0]

		first, cancel := context.WithTimeout(t.Context(), 7*time.Second)
		defer cancel()
		check.ErrorIs(t, leader.Remove(first, gone, false), fsm.ErrOutcomeUnknown)
		check.NoError(t, leader.Remove(harness.Patient(t), gone, false))

		// A later request has nothing to remove.
		check.ErrorIs(t, leader.Remove(harness.Patient(t), gone, false), cluster.ErrUnknownNode)
		c.Kill(gone)
	})
}

func TestEveryNodeLogsItsMembershipAndItsLeaders(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		logs := map[string]*harness.LogBuffer{"n1": {}, "n2": {}, "n3": {}, "n4": {}}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: logs[cfg.NodeID]})
		})
		c.RunJoining("n4", nil)
		c.WaitRole(t, "n4", harness.Voter)

		for _, leader := range []string{"n1", "n2"} {
			c.TransferTo(t, leader)
			logs[leader].Wait(t, "leading: term=")
			for _, id := range c.Followers(leader) {
				logs[id].Wait(t, "following: leader="+leader)
			}
		}

		member := "this node is a member, and has caught up: cluster=" + c.Node("n1").ClusterID()
		for _, log := range logs {
			log.Wait(t, member)
			check.Equal(t, strings.Count(log.String(), member), 1)
		}
	})
}
