package cluster_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The leader dies after it has removed a node, and before it says so. The next leader
// finds no such node: that is what the admin wanted.
func TestARemovalWhoseAnswerIsLost(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var slow atomic.Value
		slow.Store("")
		c := harness.Start(t, 4, func(cfg *cluster.Config) {
			id := cfg.NodeID
			cfg.SlowApplies(func() {
				if slow.Load() == id {
					<-time.After(3 * time.Second)
				}
			})
		})
		leader := c.WaitLeader()
		asked, leaves := c.Node(c.Followers(leader)[0]), c.Followers(leader)[1]
		check.AwaitTrue(t, "all nodes are registered", func() bool {
			rows, err := asked.Machine().Nodes()
			return err == nil && len(rows) == 4
		})
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		slow.Store(leader) // it commits, and is late to apply, and so to answer
		removed := make(chan error, 1)
		go func() { removed <- asked.Remove(ctx, leaves, false) }()
		check.AwaitTrue(t, "a follower has the removal", func() bool {
			row, err := asked.Machine().Node(leaves)
			return err == nil && row.Removed
		})
		c.Kill(leader)
		if err := <-removed; err != nil {
			t.Errorf("%s is removed, and the admin hears: %v", leaves, err)
		}
	})
}

// The answer is lost, and the node that was asked lags too much to see that its first attempt has succeeded.
func TestARemovalWhoseAnswerIsLostAtALaggingNode(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var slow atomic.Value
		slow.Store("")
		c := harness.Start(t, 5, func(cfg *cluster.Config) {
			id := cfg.NodeID
			cfg.SlowApplies(func() {
				for slow.Load() == id {
					<-time.After(100 * time.Millisecond)
				}
			})
		})
		leader := c.WaitLeader()
		asked, leaves := c.Followers(leader)[0], c.Followers(leader)[1]
		check.AwaitTrue(t, "all nodes are registered", func() bool {
			rows, err := c.Node(asked).Machine().Nodes()
			return err == nil && len(rows) == 5
		})
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		slow.Store(asked)
		defer slow.Store("")
		c.Net.Delay(leader, asked, 200*time.Millisecond)
		removed := make(chan error, 1)
		go func() { removed <- c.Node(asked).Remove(ctx, leaves, false) }()
		check.AwaitTrue(t, "the leader has the removal", func() bool {
			row, err := c.Node(leader).Machine().Node(leaves)
			return err == nil && row.Removed
		})
		c.Net.KillConns(asked)
		if err := <-removed; !errors.Is(err, fsm.ErrOutcomeUnknown) {
			t.Errorf("%s is removed, and the admin hears: got %v; want ErrOutcomeUnknown",
				leaves, err)
		}
	})
}

// Leadership moves between the two entries of a removal. The next leader writes the second entry.
//
// Leadership moves between the two steps of a removal, and nobody repeats the request.
func TestTheNextLeaderFinishesARemoval(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 4, nil)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		leaves := c.Followers(leader)[0]
		if err := c.Node(leader).BeginRemoval(leaves); err != nil {
			t.Fatal(err)
		}
		c.Kill(leader)
		time.Sleep(15 * time.Second)
		c.WaitFatal(t, leaves, "was removed")
	})
}
