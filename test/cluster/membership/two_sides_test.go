package membership

import (
	"errors"
	"slices"
	"strings"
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

// writeMore creates more links than a side writes in any of these tests by starting and serving briefly.
func writeMore(t *testing.T, n *cluster.Node) {
	t.Helper()
	for range 30 {
		harness.MustCreate(t, n, harness.LinkTo("http://example.com/"))
	}
}

// recoverWith recovers a stopped node with a floor, or as a copy.
func recoverWith(t *testing.T, cfg cluster.Config, floors cluster.Floors, isCopy bool) {
	t.Helper()
	stopped, err := cluster.OpenStopped(cfg)
	if err != nil {
		t.Fatal(err)
	}

	if isCopy {
		stopped.DeclareCopy()
	}
	if err := errors.Join(stopped.Recover(floors), stopped.Close()); err != nil {
		t.Fatal(err)
	}
}

// rejoinAsUsual does what 'kgs cluster rejoin' and the next start do.
func rejoinAsUsual(t *testing.T, c *harness.Cluster, cfg cluster.Config) {
	t.Helper()
	c.Net.Up(cfg.NodeID)
	if _, err := cluster.RequestRejoin(cfg); err != nil {
		t.Fatal(err)
	}

	joining, err := cluster.Rejoin(harness.Patient(t), cfg)
	if err != nil {
		t.Fatal(err)
	}
	c.RunWith(joining)
	c.WaitRole(t, cfg.NodeID, harness.Voter)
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

// A lost node with later changes returns alone. It stops nobody, and yields once the survivor has written more.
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
		writeMore(t, survivor)
		c.WaitFatal(t, "n1", "has the only copy")
	})
}

// Both sides have served. The one that has written less stops, and the admin chooses it after all.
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
				writeMore(t, c.Node(sides.other[0]))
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
	for _, how := range []string{"it has yielded", "it was removed while off", "an admin has stopped it"} {
		t.Run(how, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, issued := split(t), harness.NewKeyring(t)
				issued.Add("n3", harness.List(harness.MustTake(t, c.Run("n3"), 100))...)
				stopAll(c)
				writeMore(t, runSide(c, majority))
				switch how {
				case "it has yielded":
					c.Run("n3")
					c.WaitFatal(t, "n3", "has the only copy")
					c.Stop("n3")
				case "it was removed while off":
					c.Remove(t, "n3")
				default:
					if _, err := cluster.RequestRejoin(c.Config("n3")); err != nil {
						t.Fatal(err)
					}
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

// The old nodes do not know the chosen node, so it must still call them after its own recovery.
func TestAChosenNodeRemembersTheSideThatItYieldedTo(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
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

		want := []string{"n1", "n2", "n3", "n5"}
		if got := harness.Recover(t, c.Config("n4")).Lost; !slices.Equal(got, want) {
			t.Errorf("lost nodes = %v, want %v", got, want)
		}
		time.Sleep(time.Minute) // until n1 has forgotten the earlier meetings
		c.RunJoining("n4", func(cfg *cluster.Config) { cfg.Join = []string{harness.Addr("n3")} })
		check.AwaitTrue(t, "n1 names the other side", func() bool {
			status, err := c.Node("n1").Status(harness.Patient(t))
			return err == nil && slices.ContainsFunc(status.Nodes, func(n cluster.NodeStatus) bool {
				return strings.HasPrefix(n.OtherSide, "n4 at ")
			})
		})
	})
}

// Both serve when they meet, and the survivor has moved.
func TestASideAtAnotherAddressYields(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
		writeMore(t, runSide(c, majority))
		c.Isolate("other")
		drill, _, ended := onAnotherHost(t, c, "n3", c.Dir("n3"))
		harness.MustCreate(t, drill, harness.LinkTo("http://example.com/"))
		c.Heal()
		check.AwaitTrue(t, "the copy stops", func() bool { return len(ended) > 0 })
		time.Sleep(3 * time.Second)
		noneHasEnded(t, c)
	})
}

// After a power cut, the lost nodes boot first. They have one link of their own.
func TestTheOrderOfBootingDoesNotDecide(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
		writeMore(t, c.Run("n3"))
		c.Kill("n3")
		harness.MustCreate(t, runSide(c, majority), harness.LinkTo("http://example.com/"))

		c.Run("n3")
		for _, id := range majority {
			c.WaitFatal(t, id, "kgs cluster rejoin --data-dir "+c.Dir(id))
			c.Stop(id)
		}
		c.CheckWrites(t)
	})
}

func TestARecoveryWithAFloorWins(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		c.Stop("n3")
		writeMore(t, c.Node("n1"))

		recoverWith(t, c.Config("n3"), cluster.Floors{Auto: true}, false)
		c.Run("n3")
		for _, id := range majority {
			c.WaitFatal(t, id, "floor")
			c.Stop(id)
		}

		for _, id := range majority {
			rejoinAsUsual(t, c, c.Config(id))
		}
		c.CheckWrites(t)
	})
}

// The lost nodes know only the survivor, which is down. Its side has written more, so that does not stop either.
func TestSidesThatBothGoOnSaySo(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := split(t)
		writeMore(t, c.Run("n3"))
		for _, id := range []string{"n4", "n5"} {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}
		c.Stop("n3")
		reports := func(id string, others ...string) bool {
			status, err := c.Node(id).Status(harness.Patient(t))
			at := slices.IndexFunc(status.Nodes, func(n cluster.NodeStatus) bool { return n.ID == id })
			other, _, _ := strings.Cut(status.Nodes[at].OtherSide, " at ")
			return err == nil && slices.Contains(others, other)
		}

		runSide(c, majority)
		check.AwaitTrue(t, "all nodes name the other side", func() bool {
			return reports("n1", "n4", "n5") &&
				reports("n2", "n4", "n5") &&
				reports("n4", majority...) &&
				reports("n5", majority...)
		})
		noneHasEnded(t, c)

		c.Run("n3")
		for _, id := range majority {
			c.WaitFatal(t, id, "a recovery has split")
		}
		check.AwaitTrue(t, "the warning ends", func() bool { return reports("n4", "") })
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
			t.Fatalf("Recover = %v, want no error from it or from Close", err)
		}
		copied := c.Run("n3")
		harness.MustCreate(t, copied, harness.LinkTo("http://example.com/"))
		time.Sleep(5 * time.Second)
		noneHasEnded(t, c)
		if _, err := copied.Machine().Link(key); err != nil ||
			copied.Machine().ClusterID() != id ||
			c.Node("n1").Machine().ClusterID() == id {
			t.Errorf("the copy is cluster %s, want %s: %v", copied.Machine().ClusterID(), id, err)
		}
	})
}
