package leadership

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// keepWriting sends a link that fills a packet five times a second, for the given time. It ignores the answers.
func keepWriting(t *testing.T, n *cluster.Node, d time.Duration) {
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / 5) {
		all.Go(func() { harness.Create(ctx, n, harness.LinkTo("http://example.com/"+strings.Repeat("x", 1800)), nil) })
	}
	cancel()
	all.Wait()
}

// ailment makes a node fail halfway, as seen from another one.
type ailment func(c *harness.Cluster, disks harness.MemDisks, sick, other string)

func slowDisk(_ *harness.Cluster, disks harness.MemDisks, sick, _ string) {
	disks[sick].Slow(2 * time.Second)
}
func closedPort(c *harness.Cluster, _ harness.MemDisks, sick, other string) {
	c.Net.ClosePort(other, sick)
}
func noCalls(c *harness.Cluster, _ harness.MemDisks, sick, other string) {
	c.Net.ClosePort(sick, other)
}
func cutLink(c *harness.Cluster, _ harness.MemDisks, sick, other string) { c.Net.Cut(other, sick) }

func wrongMTU(c *harness.Cluster, _ harness.MemDisks, sick, other string) {
	c.Net.DropLarge(sick, other)
	c.Net.DropLarge(other, sick)
}

func cure(c *harness.Cluster, disks harness.MemDisks) {
	c.Heal()
	for _, d := range disks {
		d.Slow(0)
		d.SlowBallots(0)
	}
	time.Sleep(15 * time.Second)
}

// problems returns what a node's status says about the unhealthy members.
func problems(t *testing.T, n *cluster.Node) map[string]string {
	status, err := n.Status(harness.Patient(t))
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, member := range status.Nodes {
		if !member.Healthy {
			found[member.ID] = member.Problem
		}
	}
	return found
}

func TestP13_NobodyCountsOnASickFollower(t *testing.T) {
	for cause, strike := range map[string]ailment{
		"disk too slow": slowDisk, "cannot call the leader": noCalls, "no leader is known": cutLink, "log entries arrive": wrongMTU,
	} {
		t.Run(cause, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, disks := startApart(t, 0, 0)
				leader := c.Node(c.WaitLeader())
				sick, sound := c.Followers(leader.ID())[0], c.Followers(leader.ID())[1]
				strike(c, disks, sick, leader.ID())
				keepWriting(t, leader, 8*time.Second)

				found := problems(t, c.Node(sound))
				if len(found) != 1 {
					t.Errorf("the status finds %v, want only a problem of %s", found, sick)
				}
				if !strings.Contains(found[sick], cause) {
					t.Errorf("the problem of %s is %q, want %q", sick, found[sick], cause)
				}
				mustBeUnready := cause != "disk too slow" // a slow node still serves
				if mustBeUnready && harness.IsReady(c.Node(sick)) {
					t.Errorf("%s is ready despite %q", sick, cause)
				}

				if err := leader.Transfer(harness.Patient(t), sick); !errors.Is(err, cluster.ErrRefused) {
					t.Errorf("a transfer: %v", err)
				}
				if err := leader.Remove(harness.Patient(t), sound, false); !errors.Is(err, cluster.ErrRefused) {
					t.Errorf("the removal of the sound follower: %v", err)
				}

				cure(c, disks)
				if len(problems(t, leader)) > 0 || c.Leader() != leader.ID() {
					t.Errorf("after the cure, %s leads: %v", c.Leader(), problems(t, leader))
				}
			})
		})
	}
}

// Both followers serve, but they could not elect a leader.
func TestP13_TheStatusKnowsOfACutBetweenFollowers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _ := startApart(t, 0, 0)
		leader := c.WaitLeader()
		c.Net.ClosePort(c.Followers(leader)[0], c.Followers(leader)[1])
		time.Sleep(10 * time.Second)
		if found := problems(t, c.Node(leader)); len(found) != 1 || found[leader] != "" {
			t.Errorf("%s leads, and its status says %v", leader, found)
		}
	})
}

func TestASickLeaderHandsOver(t *testing.T) {
	for name, sickness := range map[string]struct {
		strike ailment
		within time.Duration
	}{"slow disk": {slowDisk, 5 * time.Second}, "closed port": {closedPort, 10 * time.Second}, "wrong MTU": {wrongMTU, 10 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, disks := startApart(t, 0, 0)
				defer cure(c, disks)
				old, term := c.WaitLeader(), c.Status(t).Term
				for _, other := range c.Followers(old) {
					sickness.strike(c, disks, old, other)
				}
				keepWriting(t, c.Node(old), sickness.within)
				for _, other := range c.Followers(old) {
					start := time.Now()
					if err := write(t, c.Node(other)); err != nil || time.Since(start) > 100*time.Millisecond {
						t.Errorf("a write through %s takes %s: %v", other, time.Since(start), err)
					}
				}
				next := c.Node(c.WaitLeaderOther(old))
				keepWriting(t, next, 15*time.Second)
				if harness.Term(t, next) != term+1 {
					t.Errorf("term %d follows term %d", harness.Term(t, next), term)
				}
			})
		})
	}
}

// checkNothingIsRefused sends a write four times a second, for the given time. Each must succeed, or
// wait until its deadline.
func checkNothingIsRefused(t *testing.T, n *cluster.Node, d time.Duration) {
	var all sync.WaitGroup
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / 4) {
		all.Go(func() {
			ctx := harness.Within(t, harness.ClientDeadline)
			err := harness.Create(ctx, n, harness.LinkTo("http://example.com/"), nil).Err
			if err != nil && ctx.Err() == nil {
				t.Errorf("got %v before the deadline, want a link", err)
			}
		})
	}
	all.Wait()
}

// Its state seems older than the deadline of a request, but it applies each write in time.
func TestASlowFollowerStillServes(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startApart(t, 0, 0)
		defer cure(c, disks)

		slow := c.Followers(c.WaitLeader())[0]
		disks[slow].Slow(1400 * time.Millisecond)
		checkNothingIsRefused(t, c.Node(slow), 30*time.Second)
	})
}

func TestP9_FollowersHoldRequestsUntilAnUncallableLeaderHandsOver(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, disks := startApart(t, 0, 0)
		defer cure(c, disks)

		old := c.WaitLeader()
		for _, other := range c.Followers(old) {
			closedPort(c, disks, old, other)
		}

		var followers sync.WaitGroup
		for _, other := range c.Followers(old) {
			followers.Go(func() { checkNothingIsRefused(t, c.Node(other), 12*time.Second) })
		}
		followers.Wait()
	})
}

// Followers with slow disks answer heartbeats late, so their leader steps down. kgs's transport answers heartbeats
// while raft waits for the disk.
func TestLeadershipStaysIfAMajorityIsSlow(t *testing.T) {
	for _, slow := range [][]int{{0, 1, 2}, {0, 1}, {1, 2}} { // 0 is the leader
		check.Bubble(t, func(t *testing.T) {
			c, disks := startApart(t, 0, 0)
			leader, term := c.WaitLeader(), c.Status(t).Term
			for _, i := range slow {
				disks[append([]string{leader}, c.Followers(leader)...)[i]].Slow(2 * time.Second)
			}
			keepWriting(t, c.Node(leader), 20*time.Second)

			// A slow write may have just begun. If the followers recovered during it, the leader's
			// disk would be the only slow one, and the leader would rightly resign.
			disks[leader].Slow(0)
			time.Sleep(2 * time.Second)
			cure(c, disks)

			if got := c.Status(t).Term; got != term {
				t.Errorf("%v are slow: got term %d, want %d", slow, got, term)
			}
		})
	}
}

func TestP7_ATransferFromASlowDiskLosesNoKey(t *testing.T) {
	for _, known := range []bool{false, true} {
		check.Bubble(t, func(t *testing.T) {
			c, disks := startApart(t, 0, 0)
			old := c.Node(c.WaitLeader())
			to := c.Followers(old.ID())[1]
			disks[old.ID()].Slow(2 * time.Second)
			if known {
				go write(t, old)
				time.Sleep(time.Second / 2)
			}
			if err := old.Transfer(harness.Within(t, harness.ClientDeadline), to); err != nil || c.WaitLeaderOther(old.ID()) != to {
				t.Errorf("the leader knew: %t; %q leads: %v", known, c.Leader(), err)
			}
			cure(c, disks)
			if stats := harness.Stats(t, c.Node(to)); stats.Lost > 0 {
				t.Errorf("the leader knew: %t; %+v", known, stats)
			}
		})
	}
}

func TestP7_StoppingALeaderWithASlowDiskLosesNoKey(t *testing.T) {
	for _, sync := range []time.Duration{300 * time.Millisecond, 500 * time.Millisecond} {
		check.Bubble(t, func(t *testing.T) {
			c, disks := startApart(t, 0, 0)
			old := c.Node(c.WaitLeader())
			disks[old.ID()].Slow(sync)
			if err := write(t, old); err != nil {
				t.Fatal(err)
			}
			old.HandOver(t.Context())
			c.Kill(old.ID())
			cure(c, disks)
			if stats := harness.Stats(t, c.Node(c.WaitLeaderOther(old.ID()))); stats.Lost > 0 {
				t.Errorf("with syncs of %s: %+v", sync, stats)
			}
		})
	}
}

func TestP9_ASurvivorDoesNotKeepVisitorsWaiting(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _ := startApart(t, 0, 0)
		starts := func(n *cluster.Node) bool {
			return slices.ContainsFunc(n.Ready(), func(c cluster.Check) bool { return c.Starting })
		}
		c.TransferTo(t, "n3")
		c.Stop("n1")
		c.Net.CutBoth("n1", "n3")
		n := c.Restart("n1")
		time.Sleep(15 * time.Second)
		if !starts(n) {
			t.Error("a node asks for visitors while the cluster works without it")
		}
		c.Kill("n2")
		c.Kill("n3")
		time.Sleep(5 * time.Second)
		if starts(n) || harness.IsReady(n) {
			t.Errorf("the last node: %+v", n.Ready())
		}
		start := time.Now()
		_, _, known := n.Link(harness.Patient(t), cluster.Local, "known")
		_, _, unknown := n.Link(harness.Patient(t), cluster.Local, "unknown")
		counted := n.VisitLink(harness.Patient(t), "known", "").Err
		check.NoError(t, known)
		check.ErrorIs(t, unknown, cluster.ErrNoLeader)
		check.ErrorIs(t, counted, cluster.ErrNoLeader)
		check.Equal(t, time.Since(start), 0)
	})
}
