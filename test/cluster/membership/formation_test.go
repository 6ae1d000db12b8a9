package membership

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// noCluster checks that the running nodes have not formed a cluster.
func noCluster(t *testing.T, c *harness.Cluster) {
	t.Helper()
	for _, id := range c.Up() {
		s, err := c.Node(id).Status(harness.Patient(t))
		if err != nil || s.ClusterID != "" || s.Leader != "" || len(s.Nodes) != 0 {
			t.Errorf("%s knows a cluster: got %+v, %v; want no ClusterID, no Leader, no nodes and no error",
				id, s, err)
		}
	}
}

// A script that waits until a new cluster is ready can use every feature at once.
func TestANewClusterIsReadyWithTheNewestCommands(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.New(t, 3, nil)
		ids := []string{"n1", "n2", "n3"}
		for _, from := range ids {
			for _, to := range ids {
				c.Net.Delay(from, to, 10*time.Millisecond)
			}
		}
		for _, id := range ids {
			c.Run(id)
		}
		for _, id := range ids {
			n := c.Node(id)
			check.AwaitTrue(t, id+" is ready", func() bool {
				return !slices.ContainsFunc(n.Ready(), func(c cluster.Check) bool { return !c.OK })
			})
			if got := n.Machine().Version(); got != fsm.Version {
				t.Errorf("%s is ready with commands of version %d, want %v", id, got, fsm.Version)
			}
		}
	})
}

func TestBootstrapNeedsAllNodes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.New(t, 3, nil)
		c.Run("n1")
		c.Run("n2")
		l, err := c.Net.Node("n3").Listen(harness.Addr("n3")) // nobody accepts the connections
		if err != nil {
			t.Fatal(err)
		}
		check.AwaitTrue(t, "the first node has dialed the third one", func() bool {
			return c.Net.Dials("n1", "n3") >= 3
		})
		noCluster(t, c)
		l.Close()
		c.Run("n3")
		c.WaitLeader()
		if n := len(c.Status(t).Nodes); n != 3 {
			t.Errorf("formed a cluster of %d nodes, want 3", n)
		}
	})
}

func TestBootstrapNeedsTheSameListEverywhere(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.New(t, 2, nil)
		c.Run("n1")
		other := c.Config("n2")
		other.InitialCluster = map[string]string{"n1": harness.Addr("n1"), "n2": harness.Addr("n2"), "n3": harness.Addr("n3")}
		c.RunWith(other)
		c.WaitFatal(t, "n1", "different initial clusters")
		noCluster(t, c)
	})
}

// Wiped nodes form a second cluster (raft#122). Each data directory has an identity, and a cluster forms only if
// all its founding nodes take part.
//
// Two of three nodes have lost their data and could outvote the third one. They must not form a second
// cluster, and must report what to do.
func TestAWipedMajorityFormsNoSecondCluster(t *testing.T) {
	t.Parallel()
	for _, wiped := range [][]string{{"n1", "n2"}, {"n2", "n3"}} {
		t.Run(strings.Join(wiped, " "), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				id := c.Status(t).ClusterID
				c.WaitRegistered(t)
				for _, lost := range wiped {
					c.Wipe(lost)
				}
				for _, lost := range wiped {
					c.Run(lost)
				}
				for _, lost := range wiped {
					c.WaitFatal(t, lost, "another data directory")
					c.Kill(lost)
				}
				for _, left := range c.Up() {
					if got := c.Node(left).Machine().ClusterID(); got != id {
						t.Errorf("%s is in cluster %s, but was in %s", left, got, id)
					}
					if err := c.Fatal(left); err != nil {
						t.Errorf("%s, which has lost nothing, failed: %v", left, err)
					}
				}
			})
		})
	}
}

// As above, but the wiped nodes cannot reach the survivor, so they wait for it.
func TestAWipedMajorityWaitsForTheSurvivor(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		for _, lost := range []string{"n1", "n2"} {
			c.Wipe(lost)
		}
		dialled := c.Net.Dials("n1", "n3")
		c.Net.CutBoth("n1", "n3")
		c.Net.CutBoth("n2", "n3")
		c.Run("n1")
		c.Run("n2")
		check.AwaitTrue(t, "attempts to reach the survivor", func() bool {
			return c.Net.Dials("n1", "n3") >= dialled+3
		})
		c.Kill("n3") // it has a cluster, so the others must not form one
		noCluster(t, c)
	})
}

func TestANodeOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		net := memnet.New()
		a, b := harness.NewOn(t, net, "a", 1, nil), harness.NewOn(t, net, "b", 2, nil)
		a.Run("a1")
		a.WaitLeader()
		b.Run("b1")
		b.Run("b2")
		b.WaitLeader()
		before := a.Status(t)

		b.Stop("b2")
		b.Stop("b1")
		stray := b.Config("b1") // its only peer's address leads to another cluster
		stray.Network = named{stray.Network, &names{at: map[string]string{harness.Addr("b2"): harness.Addr("a1")}}}
		b.RunWith(stray)
		b.WaitFatal(t, "b1", "another cluster")
		wantNoLocalReads(t, b.Node("b1"))

		err := a.Node("a1").Join(harness.Patient(t), cluster.JoinRequest{ID: "b1", Cluster: harness.Addr("b1")})
		if !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("join through another cluster: got %v, want ErrRefused", err)
		}
		if after := a.Status(t); after.ClusterID != before.ClusterID || len(after.Nodes) != 1 {
			t.Errorf("the members changed from %+v to %+v, want ClusterID = %q and 1 node",
				before, after, before.ClusterID)
		}
	})
}

func TestADataDirectoryBelongsToOneNodeAndOneProcess(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		shared := c.Config("n1")
		shared.ClusterAddr = "elsewhere:1"
		shared.InitialCluster = nil
		shared.Join = []string{harness.Addr("n1")}
		shared.ClusterAdvertise = shared.ClusterAddr
		if n, err := cluster.Open(shared); err == nil {
			n.Close()
			t.Error("two processes have opened the same directory")
		}
		c.Stop("n1")
		renamed := shared
		renamed.NodeID = "n9"
		if n, err := cluster.Open(renamed); err == nil {
			n.Close()
			t.Error("another node has opened the directory")
		} else if !strings.Contains(err.Error(), `"n1"`) {
			t.Errorf("the error does not name the owner: got %v, want an error with %q",
				err, `"n1"`)
		}
		c.Restart("n1")
		c.WaitLeader()
	})
}

func TestTheSameAddressTwiceIsSaidSo(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		second := c.Config("n1")
		second.DataDir = t.TempDir()
		if n, err := cluster.Open(second); err == nil {
			n.Close()
			t.Error("two nodes listen on one address")
		} else if want := "choose another address"; !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	})
}
