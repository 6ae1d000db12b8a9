package leadership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// forEach runs a test in virtual time for each number of milliseconds.
func forEach(t *testing.T, ms []time.Duration, test func(*testing.T, time.Duration)) {
	for _, d := range ms {
		t.Run(fmt.Sprint(d*time.Millisecond), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) { test(t, d*time.Millisecond) })
		})
	}
}

// servesVisitors checks that the node can tell that a key is unknown, at each interval while during runs.
func servesVisitors(t *testing.T, n *cluster.Node, interval time.Duration, during func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	var mu sync.Mutex
	var failed []error
	all.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(interval) {
			all.Go(func() {
				if _, _, err := n.Link(harness.Patient(t), cluster.Local, "unknown"); !errors.Is(err, fsm.ErrLinkNotFound) {
					mu.Lock()
					defer mu.Unlock()
					failed = append(failed, err)
				}
			})
		}
	})
	during()
	cancel()
	all.Wait()
	if len(failed) > 0 {
		t.Errorf("%s refuses visitors for %s: %v", n.ID(), time.Duration(len(failed))*interval, failed[0])
	}
}

func TestARollingRestartRefusesNoVisitor(t *testing.T) {
	forEach(t, []time.Duration{8000, 8200, 8400, 8600, 8800}, func(t *testing.T, down time.Duration) {
		c, _ := startApart(t, 10*time.Millisecond, 0)
		followers := c.Followers(c.WaitLeader())
		c.Stop(followers[1])
		time.Sleep(time.Second / 3)
		c.Restart(followers[1])
		time.Sleep(3 * time.Second)
		c.Stop(followers[0])
		time.Sleep(down)
		c.Restart(followers[0])
		for !harness.IsReady(c.Node(followers[0])) {
			time.Sleep(10 * time.Millisecond)
		}
		servesVisitors(t, c.Node(followers[1]), 2*time.Millisecond, func() {
			if err := c.Node(c.Leader()).Transfer(harness.Patient(t), followers[0]); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Second / 5)
		})
	})
}

func TestAStallWithinTheHeartbeatRefusesNoVisitor(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.Heartbeat, cfg.Election = 9*time.Second, 9*time.Second
		})
		leader := c.WaitLeader()
		time.Sleep(5 * time.Second)
		servesVisitors(t, c.Node(c.Followers(leader)[0]), time.Second/10, func() {
			c.Isolate(leader)
			time.Sleep(6 * time.Second)
			c.Heal()
			time.Sleep(2 * time.Second)
		})
	})
}

func TestP13_AHealthyFollowerCanVoteInTime(t *testing.T) {
	forEach(t, []time.Duration{950}, func(t *testing.T, each time.Duration) {
		c, disks := startApart(t, 0, 0)
		defer cure(c, disks)
		leader := c.WaitLeader()
		followers := c.Followers(leader)
		disks[followers[0]].Slow(each)
		for range 8 {
			write(t, c.Node(leader))
			time.Sleep(2 * time.Second)
		}
		if len(problems(t, c.Node(leader))) > 0 {
			return
		}
		c.Kill(leader)
		start := time.Now()
		for write(t, c.Node(followers[1])) != nil && time.Since(start) < 30*time.Second {
		}
		if took := time.Since(start); took > 10*time.Second {
			t.Errorf("all were healthy, but writes fail for %s; term %d; want took <= %v",
				took, harness.Term(t, c.Node(followers[1])), 10*time.Second)
		}
	})
}

func TestOneElectionSufficesOnOrdinaryDisks(t *testing.T) {
	forEach(t, []time.Duration{30, 50}, func(t *testing.T, each time.Duration) {
		c, _ := startApart(t, 0, each)
		leader, term := c.WaitLeader(), c.Status(t).Term
		n := c.Node(c.Followers(leader)[0])
		c.Kill(leader)
		start := time.Now()
		err := write(t, n)
		took := time.Since(start)
		time.Sleep(3 * time.Second)
		if err != nil || harness.Term(t, n) != term+1 {
			t.Errorf("term %d follows term %d; a write takes %s: %v", harness.Term(t, n), term, took, err)
		}
	})
}

func TestP13_LeadershipAvoidsAVoterThatOthersCannotCall(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 5, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			harness.RareHeartbeats(cfg)
		})
		leader := c.Node(c.WaitLeader())
		followers := c.Followers(leader.ID())
		c.Net.CutBoth(followers[0], followers[1])
		c.Net.CutBoth(followers[0], followers[2])
		time.Sleep(12 * time.Second)
		found := problems(t, leader)
		if err := leader.Transfer(harness.Patient(t), ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Second)
		if found[c.Leader()] != "" {
			t.Errorf(`%s leads despite %v; a write: %v; want found[c.Leader()] = ""`,
				c.Leader(), found, write(t, c.Node(followers[1])))
		}
	})
}

func TestP7_AnIdleLeaderWithAVerySlowDiskHandsOver(t *testing.T) {
	forEach(t, []time.Duration{3000}, func(t *testing.T, each time.Duration) {
		c, disks := startApart(t, 0, 0)
		old := c.Node(c.WaitLeader())
		to := c.Followers(old.ID())[1]
		disks[old.ID()].Slow(each)
		err := old.Transfer(harness.Within(t, harness.ClientDeadline), to)
		cure(c, disks)
		time.Sleep(20 * time.Second)

		check.NoError(t, err)
		check.Equal(t, c.Leader(), to)
		check.Equal(t, harness.Stats(t, c.Node(to)).Lost, 0)
	})
}

func TestAStrandedNodeNoticesThatItIsLeftOut(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _ := startApart(t, 0, 0)
		c.TransferTo(t, "n3")
		c.Stop("n1")
		c.Net.CutBoth("n1", "n2")
		c.Net.CutBoth("n1", "n3")
		n := c.Restart("n1")
		time.Sleep(12 * time.Second)
		c.Net.HealBoth("n1", "n2")
		time.Sleep(20 * time.Second)
		if !slices.ContainsFunc(n.Ready(), func(c cluster.Check) bool { return c.Starting }) {
			t.Error("a node asks for visitors although n2 has a leader")
		}
	})
}

func TestP13_ABusyLinkIsNotABrokenOne(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _ := startApart(t, 0, 0)
		leader := c.WaitLeader()
		n := c.Node(c.Followers(leader)[0])
		c.Net.Limit(n.ID(), leader, 125_000)
		var all sync.WaitGroup
		end := time.Now().Add(10 * time.Second)
		for range 150 {
			all.Go(func() {
				for time.Now().Before(end) {
					if err := harness.Create(harness.Within(t, harness.ClientDeadline), n, harness.LinkTo("http://example.com/"+strings.Repeat("x", 1800)), nil).Err; err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		servesVisitors(t, n, time.Second/10, all.Wait)
	})
}
