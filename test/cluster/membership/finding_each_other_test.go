package membership

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// If nodes move, only a leader can record their new addresses, but an election needs those addresses. So each
// handshake carries the node's address.
//
// Nodes stop, and return at other addresses. Without a leader they find each other, and then the cluster records
// where they are.
func TestMembersFindEachOtherAfterAMove(t *testing.T) {
	t.Parallel()
	for name, move := range map[string]struct {
		nodes int
		to    map[string]string
		tell  func(cfg *cluster.Config, to map[string]string)
	}{
		"the only one": {nodes: 1, to: map[string]string{"n1": "a:1"}},
		"one of two":   {nodes: 2, to: map[string]string{"n2": "a:1"}},
		"two swap":     {nodes: 2, to: map[string]string{"n1": "n2:9080", "n2": "n1:9080"}},
		"three rotate": {nodes: 3, to: map[string]string{"n1": "n2:9080", "n2": "n3:9080", "n3": "n1:9080"}},
		"all, with a new list": {3, map[string]string{"n1": "a:1", "n2": "b:1", "n3": "c:1"},
			func(cfg *cluster.Config, to map[string]string) { cfg.InitialCluster = to }},
		"all, and they know one": {5, map[string]string{"n1": "a:1", "n2": "b:1", "n3": "c:1", "n4": "d:1", "n5": "e:1"},
			func(cfg *cluster.Config, _ map[string]string) { cfg.InitialCluster, cfg.Join = nil, []string{"e:1"} }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, move.nodes, harness.MemDisks{}.Tune)
				c.WaitRegistered(t)
				n1 := c.TransferTo(t, "n1")
				for _, id := range []string{"n5", "n4", "n3", "n2", "n1"} {
					if move.to[id] != "" {
						c.Stop(id)
						harness.Create(harness.Within(t, time.Second), n1, harness.LinkTo("http://example.com/"), nil) // so that the logs differ
					}
				}
				for id, addr := range move.to {
					cfg := c.Config(id)
					if cfg.ClusterAddr = addr; move.tell != nil {
						move.tell(&cfg, move.to)
					}
					c.RunWith(cfg)
				}
				check.Await(t, "the cluster has the new addresses", func() error {
					for _, n := range c.Status(t).Nodes {
						if to := move.to[n.ID]; to != "" && n.Cluster != to ||
							!n.Healthy ||
							n.Role == cluster.RoleNonvoter {
							return fmt.Errorf("%+v", n)
						}
					}
					return nil
				})
				c.CheckWrites(t)
				noneHasEnded(t, c)
			})
		})
	}
}

// All nodes of a grown cluster move. The first one, whose settings name nobody else, returns after the others have
// elected a leader.
func TestAFounderThatMovesLastIsFound(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, harness.MemDisks{}.Tune)
		joiners := []string{"n2", "n3"}
		for _, id := range joiners {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}
		c.CheckWrites(t)
		for _, id := range c.Up() {
			c.Stop(id)
		}
		for _, id := range joiners {
			c.RunJoining(id, func(cfg *cluster.Config) {
				cfg.ClusterAddr, cfg.Join = id+":1", []string{"n1:1", "n2:1", "n3:1"}
			})
		}
		c.WaitLeader()
		time.Sleep(5 * time.Second)
		cfg := c.Config("n1")
		cfg.ClusterAddr, cfg.InitialCluster = "n1:1", map[string]string{"n1": "n1:1"}
		c.RunWith(cfg)
		c.WaitReady(t)
		c.CheckWrites(t)
		noneHasEnded(t, c)
	})
}

// A node joins with an address that, from the members, leads to one of them, as a loopback address does.
func TestAJoinerMustAnswerAtItsAddress(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 1, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.Network = named{cfg.Network, &names{at: map[string]string{"localhost:9080": harness.Addr(cfg.NodeID)}}}
		})
		n2 := c.RunJoining("n2", func(cfg *cluster.Config) { cfg.ClusterAdvertise = "localhost:9080" })
		time.Sleep(5 * time.Second)
		if nodes := c.Status(t).Nodes; len(nodes) != 1 {
			t.Errorf("members: got %+v, want 1 node", nodes)
		}
		if said, want := clusterCheck(n2), "--cluster-addr"; !strings.Contains(said, want) {
			t.Errorf("n2 says: got %s, want %q in it", said, want)
		}
	})
}

// A node that founded the cluster alone loses its data, and would form a second cluster. Before it forms one, it
// waits to see whether members of an existing cluster connect to it.
//
// The first node of a cluster that has grown loses its disk. Its settings still describe a cluster of one.
func TestAnEmptiedFounderWaitsForItsRemoval(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 1, disks.Tune)
		for _, id := range []string{"n2", "n3"} {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}
		c.CheckWrites(t) // the promotions are committed
		c.Wipe("n1")
		delete(disks, "n1")
		n1 := c.Run("n1")
		c.WaitFatal(t, "n1", "kgs cluster replace n1")
		if id := n1.Machine().ClusterID(); id != "" {
			t.Errorf(`n1 has formed cluster %s, want ""`, id)
		}
		c.Stop("n1")
		if err := c.Node("n2").Remove(harness.Patient(t), "n1", false); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second) // nobody calls it any more
		c.Run("n1")
		c.WaitRole(t, "n1", harness.Voter)
		c.CheckWrites(t)
	})
}

// All voters start without their volumes. Only a replica knows better.
func TestAReplicaKeepsEmptyVotersFromFormingACluster(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, disks.Tune)
		c.RunJoining("r1", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitRegistered(t)
		voters := []string{"n1", "n2", "n3"}
		for _, id := range voters {
			c.Wipe(id)
			delete(disks, id)
		}
		for _, id := range voters {
			c.Run(id)
		}
		for _, id := range voters {
			c.WaitFatal(t, id, "another data directory")
			if formed := c.Node(id).Machine().ClusterID(); formed != "" {
				t.Errorf(`%s is in the new cluster %s, want ""`, id, formed)
			}
		}
	})
}
