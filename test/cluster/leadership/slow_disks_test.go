package leadership

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// slowDown gives the nodes disks whose syncs take this long. A term or a vote takes two, as in the product's files.
func slowDown(disks harness.MemDisks, sync time.Duration, ids ...string) {
	for _, id := range ids {
		disks[id].Slow(sync)
		disks[id].SlowBallots(sync)
	}
}

// untilWritten returns how long it takes until the node has stored a link.
func untilWritten(t *testing.T, n *cluster.Node) time.Duration {
	t.Helper()

	start := time.Now()
	for write(t, n) != nil {
		if time.Since(start) > 5*time.Minute {
			t.Fatalf("%s has stored no link for five minutes, until term %d", n.ID(), harness.Term(t, n))
		}
		time.Sleep(100 * time.Millisecond)
	}
	return time.Since(start)
}

func TestP9_SlowDisksElectALeader(t *testing.T) {
	for name, strike := range map[string]func(*harness.Cluster, string){
		"killed": func(c *harness.Cluster, leader string) { c.Kill(leader) },
		"silent": func(c *harness.Cluster, leader string) { c.Isolate(leader) },
	} {
		t.Run(name, func(t *testing.T) {
			forEach(t, []time.Duration{300, 400, 900}, func(t *testing.T, sync time.Duration) {
				c, disks := startApart(t, 0, 0)
				defer cure(c, disks)
				leader, term := c.WaitLeader(), c.Status(t).Term
				n := c.Node(c.Followers(leader)[0])

				slowDown(disks, sync, c.Up()...)
				keepWriting(t, n, 6*time.Second)
				time.Sleep(8 * sync) // the followers store the rest
				if found := problems(t, n); len(found) > 0 {
					t.Fatalf("the status finds %v, want all nodes healthy", found)
				}

				// Split votes cost terms by chance. With a shorter log, the other follower is no rival.
				c.Net.CutBoth(leader, c.Followers(leader)[1])
				untilWritten(t, n)

				strike(c, leader)
				untilWritten(t, n)
				if got := harness.Term(t, n); got > term+2 {
					t.Errorf("term %d follows term %d, want at most two elections", got, term)
				}
			})
		})
	}
}

// An election needs six syncs in a row. If they take longer than the election timeout, no election ever succeeds.
// kgs then raises the timeout.
//
// Nobody has written since the disks became slow, so only the elections themselves show it.
func TestP9_AnElectionThatTimedOutGetsMoreTime(t *testing.T) {
	forEach(t, []time.Duration{400, 1500}, func(t *testing.T, sync time.Duration) {
		c, disks := startApart(t, 0, 0)
		defer cure(c, disks)
		leader := c.WaitLeader()
		n := c.Node(c.Followers(leader)[0])

		slowDown(disks, sync, c.Up()...)
		c.Kill(leader)
		untilWritten(t, n)

		term := harness.Term(t, n)
		keepWriting(t, n, 20*time.Second)
		if got := harness.Term(t, n); got != term {
			t.Errorf("term %d follows term %d, want the new leader to stay", got, term)
		}
	})
}

// A slow voter answers no heartbeat while it stores its vote, so the winner of the election steps down. The
// transport answers these heartbeats too.
func TestP7_APlannedStopWithSlowDisksCostsOneElection(t *testing.T) {
	for name, slow := range map[string][]int{"first follower": {1}, "second follower": {2}, "all": {0, 1, 2}} {
		t.Run(name, func(t *testing.T) {
			forEach(t, []time.Duration{350, 500}, func(t *testing.T, sync time.Duration) {
				c, disks := startApart(t, 0, 0)
				old, term := c.WaitLeader(), c.Status(t).Term
				ids := append([]string{old}, c.Followers(old)...)
				for _, i := range slow {
					slowDown(disks, sync, ids[i])
				}
				keepWriting(t, c.Node(old), 6*time.Second)
				time.Sleep(2 * time.Second)

				c.Node(old).HandOver(t.Context())
				c.Stop(old)
				keepWriting(t, c.Node(ids[1]), 10*time.Second)
				cure(c, disks)

				next := c.Node(c.WaitLeaderOther(old))
				if len(slow) == 1 && next.ID() == ids[slow[0]] {
					t.Errorf("%s leads, want the follower whose disk is not slow", next.ID())
				}
				if got, lost := harness.Term(t, next), harness.Stats(t, next).Lost; got != term+1 || lost > 0 {
					t.Errorf("term %d and %d lost keys, want term %d and none", got, lost, term+1)
				}
			})
		})
	}
}

func TestP9_OneStallOfTheLeaderCausesNoElection(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startApart(t, 0, 0)
		leader, term := c.Node(c.WaitLeader()), c.Status(t).Term

		time.AfterFunc(3500*time.Millisecond, disks[leader.ID()].Hang())
		keepWriting(t, leader, 10*time.Second)

		if got := harness.Term(t, leader); got != term {
			t.Errorf("term %d follows term %d, want no election", got, term)
		}
	})
}

func TestP13_SharedStallsMakeNoNodeUnready(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startApart(t, 0, 0)
		leader, term := c.Node(c.WaitLeader()), c.Status(t).Term
		isSlow := func(n cluster.NodeStatus) bool { return n.SlowWrite > 0 }

		slowDown(disks, 1100*time.Millisecond, c.Up()...)
		untilWritten(t, leader)
		untilWritten(t, leader)
		time.Sleep(time.Second)
		for _, id := range c.Up() {
			if !harness.IsReady(c.Node(id)) {
				t.Errorf("%s has the checks %+v, want it ready", id, c.Node(id).Ready())
			}
		}
		if nodes := c.Status(t).Nodes; !slices.ContainsFunc(nodes, isSlow) {
			t.Errorf("the status has %+v, want slow disks", nodes)
		}

		slowDown(disks, 0, c.Up()...)
		time.Sleep(5 * time.Second)
		if found := problems(t, leader); len(found) > 0 {
			t.Errorf("the status of the idle cluster finds %v, want all nodes healthy", found)
		}

		untilWritten(t, leader)
		time.Sleep(100 * time.Millisecond)
		status := c.Status(t)
		check.False(t, slices.ContainsFunc(status.Nodes, isSlow), "a node counts as slow after a quick write")
		if found := problems(t, leader); len(found) > 0 {
			t.Errorf("after a quick write the status finds %v, want all nodes healthy", found)
		}
		check.Equal(t, status.Term, term)
	})
}

// Raft's main loop waits for the disk, so the old leader does not know yet that it was replaced.
func TestAReplacedLeaderThatResignsCausesNoElection(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startApart(t, 0, 0)
		defer cure(c, disks)
		old := c.WaitLeader()

		disks[old].Slow(300 * time.Millisecond)
		untilWritten(t, c.Node(old))
		time.Sleep(300 * time.Millisecond)
		disks[old].Slow(4900 * time.Millisecond)
		go write(t, c.Node(old))
		time.Sleep(100 * time.Millisecond)

		c.Isolate(old)
		time.Sleep(1500 * time.Millisecond)
		next := c.Node(c.WaitLeaderOther(old))
		term := harness.Term(t, next)

		c.Heal()
		time.Sleep(10 * time.Second)
		if got := harness.Term(t, next); got != term {
			t.Errorf("term %d follows term %d, want %s to stay", got, term, next.ID())
		}
	})
}

// A node that is cut off gets no write that could show that its disk has recovered.
func TestP13_ASlowDiskHidesNoOtherProblem(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startApart(t, 0, 0)
		defer cure(c, disks)
		leader := c.WaitLeader()
		sick := c.Followers(leader)[0]

		disks[sick].Slow(1100 * time.Millisecond)
		keepWriting(t, c.Node(leader), 3*time.Second)
		c.Isolate(sick)
		time.Sleep(10 * time.Second)

		got := problems(t, c.Node(sick))[sick]
		if !strings.Contains(got, "no leader is known") {
			t.Errorf("the problem is %q, want the missing leader", got)
		}
	})
}
