package cluster_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// startStalling starts three nodes. After stall, a node's state machine hangs at its next entry, until resume.
func startStalling(t *testing.T) (c *harness.Cluster, stall func(id string), resume func()) {
	t.Helper()
	var stalled sync.Map
	free := make(chan struct{})
	c = harness.Start(t, 3, func(cfg *cluster.Config) {
		harness.RareHeartbeats(cfg)
		id := cfg.NodeID
		cfg.SlowApplies(func() {
			if _, ok := stalled.Load(id); ok {
				<-free
			}
		})
	})
	resume = sync.OnceFunc(func() { close(free) })
	t.Cleanup(resume)
	c.CheckWrites(t)
	time.Sleep(2 * time.Second) // until the leader has reported its keys
	return c, func(id string) { stalled.Store(id, true) }, resume
}

// createApart creates links that reach each follower's state machine in separate batches. Raft queues 128 of
// them, and then its main loop hangs too.
func createApart(t *testing.T, n *cluster.Node, links int) {
	t.Helper()
	for range links {
		harness.MustCreate(t, n, harness.LinkTo("http://example.com/"))
		time.Sleep(time.Millisecond)
	}
}

// Raft does not notice a state machine that hangs. The node reports the hang, and no leader transfers leadership to
// it.
//
// Leadership stays where it is, however often an admin asks.
func TestNoTransferToANodeWhoseRaftHangs(t *testing.T) {
	for _, links := range []int{20, 300} {
		t.Run(fmt.Sprint(links, " entries behind"), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, stall, _ := startStalling(t)
				leader := c.Node(c.WaitLeader())
				to := c.Followers(leader.ID())[0]
				stall(to)
				createApart(t, leader, links)
				time.Sleep(12 * time.Second)
				for _, n := range c.Status(t).Nodes {
					if n.Healthy != (n.ID != to) || !n.Healthy && !strings.Contains(n.Problem, "has not applied") {
						t.Errorf("%s hangs, and the status says %+v", to, n)
					}
				}
				for range 2 {
					if err := leader.Transfer(harness.Patient(t), to); !errors.Is(err, cluster.ErrRefused) {
						t.Fatalf("a transfer to %s: got %v, want ErrRefused", to, err)
					}
					createApart(t, leader, 1)
					time.Sleep(20 * time.Second)
				}
				if err := c.Fatal(leader.ID()); err != nil {
					t.Errorf("the leader has given up: %v", err)
				}
			})
		})
	}
}

// A leader whose state machine hangs could lead forever without serving. It stops sending heartbeats, so that the
// others elect a new leader.
//
// The transfer comes before anybody can know that the node hangs.
func TestALeaderThatCannotPassItsBarrierResigns(t *testing.T) {
	for name, fillQueue := range map[string]bool{"raft runs": false, "raft hangs too": true} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, stall, resume := startStalling(t)
				old := c.Node(c.WaitLeader())
				to := c.Followers(old.ID())[0]
				stall(to)
				createApart(t, old, 20)
				if err := old.Transfer(harness.Patient(t), to); err != nil {
					t.Fatal(err)
				}
				if fillQueue {
					c.Node(to).QueueBarriers(200)
				}
				createApart(t, old, 1)
				if harness.IsReady(c.Node(to)) {
					t.Errorf("%s is ready", to)
				}
				resume()
				c.CheckWrites(t)
				c.TransferTo(t, to)
			})
		})
	}
}

func TestALeaderThatStopsApplyingResigns(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, stall, resume := startStalling(t)
		old := c.WaitLeader()
		c.Stop(c.Followers(old)[1]) // so that the successor needs its vote
		next, term := c.Node(c.Followers(old)[0]), c.Node(old).Term()
		stall(old)
		createApart(t, next, 1)
		if leader := c.WaitLeader(); leader != next.ID() || next.Term() != term+1 {
			t.Errorf("%s leads in term %d, after %s in term %d; want leader = %s and next.Term() = %d",
				leader, next.Term(), old, term, next.ID(), term+1)
		}
		resume()
		c.CheckWrites(t)
	})
}

func TestLeadershipStaysIfAllNodesHang(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, stall, resume := startStalling(t)
		leader := c.Node(c.WaitLeader())
		term := harness.Term(t, leader)
		for _, id := range c.Up() {
			stall(id)
		}
		time.AfterFunc(15*time.Second, resume)
		createApart(t, leader, 1)
		if now := harness.Term(t, leader); now != term {
			t.Errorf("term %d after %d", now, term)
		}
	})
}
