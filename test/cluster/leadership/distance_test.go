package leadership

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// These tests count round trips. Their time is virtual, so the speed of the machine does not matter.

// startApart starts three nodes with the product's timeouts, and waits until they know how far apart they are.
func startApart(t *testing.T, roundTrip, sync time.Duration) (*harness.Cluster, harness.MemDisks) {
	disks := harness.MemDisks{}
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		harness.RareHeartbeats(cfg)
	})
	for _, a := range c.Up() {
		disks[a].Slow(sync)
		for _, b := range c.Followers(a) {
			c.Net.Delay(a, b, roundTrip/2)
		}
	}
	harness.MustCreate(t, c.Node("n1"), harness.AliasTo("known", "http://example.com/"))
	harness.MustTake(t, c.Node("n1"), 1)
	time.Sleep(10 * time.Second)
	return c, disks
}

func write(t *testing.T, n *cluster.Node) error {
	return harness.Create(harness.Within(t, harness.ClientDeadline), n, harness.LinkTo("http://example.com/"), nil).Err
}

func read(t *testing.T, n *cluster.Node) error {
	_, _, err := n.Link(harness.Within(t, harness.ClientDeadline), cluster.Linearizable, "known")
	return err
}

// medianUnderLoad sends 200 requests within about a second, at random times.
func medianUnderLoad(t *testing.T, n *cluster.Node, request func(*testing.T, *cluster.Node) error) time.Duration {
	random, took := rand.New(rand.NewPCG(1, 2)), make([]time.Duration, 200)
	var all sync.WaitGroup
	for i := range took {
		time.Sleep(time.Duration(random.ExpFloat64() * float64(5*time.Millisecond)))
		all.Go(func() {
			start := time.Now()
			if err := request(t, n); err != nil {
				t.Error(err)
			}
			took[i] = time.Since(start)
		})
	}
	all.Wait()
	slices.Sort(took)
	return took[len(took)/2]
}

func TestRequestsDoNotWaitForTheRoundTripsOfOthers(t *testing.T) {
	const roundTrip = 40 * time.Millisecond
	check.Bubble(t, func(t *testing.T) {
		c, _ := startApart(t, roundTrip, time.Millisecond)
		leader := c.WaitLeader()
		for id, needed := range map[string]float64{leader: 1, c.Followers(leader)[0]: 2} {
			for name, request := range map[string]func(*testing.T, *cluster.Node) error{"write": write, "read": read} {
				if got := float64(medianUnderLoad(t, c.Node(id), request)) / float64(roundTrip); got > 1.1*needed {
					t.Errorf("a %s takes %.2f round trips instead of %g", name, got, needed)
				}
			}
		}
	})
}

// A write waits for at most one entry of others, however the disks compare with the network.
func TestWritesStillShareSlowDisks(t *testing.T) {
	for _, roundTrip := range []time.Duration{0, 10 * time.Millisecond, 80 * time.Millisecond} {
		for _, leaderSync := range []time.Duration{0, 30 * time.Millisecond} {
			check.Bubble(t, func(t *testing.T) {
				const sync = 30 * time.Millisecond
				c, disks := startApart(t, roundTrip, sync)
				leader := c.WaitLeader()
				disks[leader].Slow(leaderSync)
				if got := medianUnderLoad(t, c.Node(leader), write); got > (roundTrip+sync)*17/10 {
					t.Errorf("round trips of %s, and syncs of %s at the leader: a write takes %s; want at most %v",
						roundTrip, leaderSync, got, (roundTrip+sync)*17/10)
				}
			})
		}
	}
}

// failOver returns how long the slower survivor cannot write after fail. It must take one election.
func failOver(t *testing.T, c *harness.Cluster, fail func(leader string)) time.Duration {
	leader := c.WaitLeader()
	term, others, start := harness.Term(t, c.Node(leader)), c.Followers(leader), time.Now()
	fail(leader)
	var all sync.WaitGroup
	for _, id := range others {
		all.Go(func() {
			if err := write(t, c.Node(id)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	took := time.Since(start)
	if now := harness.Term(t, c.Node(others[0])); now != term+1 {
		t.Errorf("term %d follows term %d", now, term)
	}
	return took
}

func TestP9_ADeadLeaderCostsEightRoundTrips(t *testing.T) {
	for _, roundTrip := range []time.Duration{10 * time.Millisecond, 40 * time.Millisecond, 150 * time.Millisecond} {
		t.Run(fmt.Sprint(roundTrip), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, _ := startApart(t, roundTrip, 100*time.Microsecond)
				if took := failOver(t, c, c.Kill); took > 8*roundTrip {
					t.Errorf("%.1f round trips", float64(took)/float64(roundTrip))
				}
			})
		})
	}
}

// Raft takes up to three heartbeat timeouts to notice that the leader is gone. kgs's followers ask each other after
// one timeout.
func TestP9_ASilentLeaderCostsOneTimeout(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _ := startApart(t, 0, 0)
		for range 10 {
			if took := failOver(t, c, c.Isolate); took > cluster.DefaultHeartbeat*5/4 {
				t.Errorf("writes resume after %s, want at most %v",
					took, cluster.DefaultHeartbeat*5/4)
			}
			c.Heal()
			time.Sleep(3 * time.Second)
		}
	})
}

func TestAStallCausesNoElection(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _ := startApart(t, 0, 0)
		term := c.Status(t).Term
		for range 20 {
			c.Isolate(c.WaitLeader())
			time.Sleep(600 * time.Millisecond)
			c.Heal()
			time.Sleep(time.Second / 3)
		}
		if now := c.Status(t).Term; now != term {
			t.Errorf("term %d follows term %d", now, term)
		}
	})
}
