package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

var recovered, majority = []string{"n3"}, []string{"n1", "n2"}

// split returns a stopped cluster whose n3 has been recovered.
func split(t *testing.T) *harness.Cluster {
	c := harness.Start(t, 3, nil)
	c.CheckWrites(t)
	time.Sleep(2 * time.Second)
	stopAll(c)
	harness.Recover(t, c.Config("n3"))
	return c
}

func stopAll(c *harness.Cluster) {
	for _, id := range c.Up() {
		c.Stop(id)
	}
}

// runSide starts nodes, and returns the first.
func runSide(c *harness.Cluster, ids []string) *cluster.Node {
	for _, id := range ids {
		c.Run(id)
	}
	return c.Node(ids[0])
}

// Even one key from the buffer counts, and even against a side that already leads.
func TestASideWithoutClientsYields(t *testing.T) {
	t.Parallel()
	for name, sides := range map[string]struct{ used, idle []string }{"the survivor": {majority, recovered}, "the majority": {recovered, majority}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := split(t)
				harness.MustTake(t, runSide(c, sides.used), 1)
				time.Sleep(2 * time.Second)
				for _, id := range sides.used {
					c.Kill(id)
				}
				runSide(c, sides.idle)
				c.WaitReady(t)
				runSide(c, sides.used)
				for _, id := range sides.idle {
					c.WaitFatal(t, id, "no change since")
					c.Stop(id)
				}
				c.CheckWrites(t)
			})
		})
	}
}

// The survivor would be elected first, and a client is waiting for it.
func TestAnUnusedRecoveryDefersToAMajorityThatStartsWithIt(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
		runSide(c, majority)
		c.CheckWrites(t)
		stopAll(c)
		c.Net.CutBoth("n1", "n2")
		time.AfterFunc(3*harness.Heartbeat, c.Heal)
		runSide(c, majority)
		if o := harness.Create(harness.Within(t, 5*time.Second), c.Run("n3"), harness.LinkTo("http://example.com/"), nil); o.Err == nil {
			t.Fatal("the survivor has created a link")
		}
		c.WaitFatal(t, "n3", "no change since")
	})
}

// A lost node with later changes returns alone. It stops nobody, and yields once the survivor has served.
func TestAMinorityStopsNobody(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
		runSide(c, majority)
		c.CheckWrites(t)
		c.Stop("n2")
		time.Sleep(time.Second)
		survivor := c.Run("n3")
		time.Sleep(5 * time.Second)
		noneHasEnded(t, c)
		harness.MustCreate(t, survivor, harness.LinkTo("http://example.com/"))
		c.WaitFatal(t, "n1", "has the only copy")
	})
}

// Both sides have served. The one that starts later stops, and the admin chooses it after all.
func TestAnAdminChoosesTheSideThatHasStopped(t *testing.T) {
	t.Parallel()
	for name, sides := range map[string]struct{ chosen, other []string }{"the survivor": {recovered, majority}, "the majority": {majority, recovered}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				const url = "http://example.com/chosen"
				c, issued := split(t), harness.NewKeyring(t)
				made := map[string]string{harness.MustCreate(t, runSide(c, sides.chosen), harness.LinkTo(url)): url}
				stopAll(c)
				issued.Add("the other side", harness.List(harness.MustTake(t, runSide(c, sides.other), 1000))...)
				time.Sleep(2 * time.Second)
				runSide(c, sides.chosen)
				for _, id := range sides.chosen {
					c.WaitFatal(t, id, "has the only copy")
					c.Stop(id)
				}
				c.CheckWrites(t)

				harness.Recover(t, c.Config(sides.chosen[0]))
				issued.Add("the chosen side", harness.List(harness.MustTake(t, c.Run(sides.chosen[0]), 1000))...)
				for _, id := range sides.other {
					c.WaitFatal(t, id, "has the only copy")
					c.Stop(id)
				}
				c.CheckLinks(t, made)
			})
		})
	}
}

// The next recovery of the side that goes on would land on the keys of the first one.
func TestTheKeysOfAnAbandonedSideAreBurned(t *testing.T) {
	t.Parallel()
	for name, removed := range map[string]bool{"it has yielded": false, "it was removed while off": true} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, issued := split(t), harness.NewKeyring(t)
				issued.Add("n3", harness.List(harness.MustTake(t, c.Run("n3"), 100))...)
				stopAll(c)
				runSide(c, majority)
				if c.CheckWrites(t); removed {
					c.Remove(t, "n3")
				} else {
					c.Run("n3")
					c.WaitFatal(t, "n3", "has the only copy")
					c.Stop("n3")
				}
				if _, err := cluster.Rejoin(harness.Patient(t), c.Config("n3")); err != nil {
					t.Fatal(err)
				}
				stopAll(c)
				harness.Recover(t, c.Config("n1"))
				issued.Add("n1", harness.List(harness.MustTake(t, c.Run("n1"), 100))...)
			})
		})
	}
}

// All members of a losing side stop, not only the survivor.
func TestASideThatHasGrownYields(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
		harness.MustCreate(t, runSide(c, majority), harness.LinkTo("http://example.com/"))
		stopAll(c)
		c.Run("n3")
		for _, id := range []string{"n4", "n5"} {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}
		grown := c.Up()
		runSide(c, majority)
		for _, id := range grown {
			c.WaitFatal(t, id, "no change since")
			c.Stop(id)
		}
		c.CheckWrites(t)
	})
}

// Both serve when they meet, and the original is down. The node at another address may be a drill, so it stops.
func TestASideInUseDoesNotYieldToAnotherAddress(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
		runSide(c, majority)
		c.CheckWrites(t)
		c.Isolate("other")
		drill, _, ended := onAnotherHost(t, c, "n3", c.Dir("n3"))
		harness.MustCreate(t, drill, harness.LinkTo("http://example.com/"))
		c.Heal()
		check.AwaitTrue(t, "the copy stops", func() bool { return len(ended) > 0 })
		time.Sleep(3 * time.Second)
		noneHasEnded(t, c)
	})
}

// A drill serves clients before it can reach the idle production. Later its original stops.
func TestADrillThatBeginsOutOfReachEndsNobody(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.TransferTo(t, "n1")
		time.Sleep(3 * time.Second)
		dir := copyOfDir(t, c.Dir("n3"))
		harness.Recover(t, onDir(c, "n3", dir))
		c.Isolate("other")
		drill, _, _ := onAnotherHost(t, c, "n3", dir)
		harness.MustCreate(t, drill, harness.LinkTo("http://example.com/"))
		time.Sleep(5 * time.Second)
		c.Heal()
		time.Sleep(3 * time.Second)
		c.Stop("n3")
		time.Sleep(3 * time.Second)
		noneHasEnded(t, c)
	})
}

// A declared copy disturbs nobody, even at the address of its original.
func TestADeclaredCopyIsAnotherCluster(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		key := harness.MustCreate(t, c.Node("n3"), harness.LinkTo("http://example.com/"))
		c.Stop("n3")
		stopped, err := cluster.OpenStopped(c.Config("n3"))
		if err != nil {
			t.Fatal(err)
		}
		id := stopped.DeclareCopy()
		if err := stopped.Recover(cluster.Floors{}); err != nil || stopped.Close() != nil {
			t.Fatal(err)
		}
		copied := c.Run("n3")
		harness.MustCreate(t, copied, harness.LinkTo("http://example.com/"))
		time.Sleep(5 * time.Second)
		noneHasEnded(t, c)
		if _, err := copied.Machine().Link(key); err != nil || copied.Machine().ClusterID() != id || c.Node("n1").Machine().ClusterID() == id {
			t.Errorf("the copy is cluster %s, want %s: %v", copied.Machine().ClusterID(), id, err)
		}
	})
}
