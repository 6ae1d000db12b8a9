package membership

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestAFourthNodeJoinsAndIsPromoted(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/old"))
		c.RunJoining("n4", nil)
		c.WaitRole(t, "n4", harness.Voter)
		c.CheckLinks(t, map[string]string{key: "http://example.com/old"})
		c.CheckWrites(t)
		c.TransferTo(t, "n4")
		c.CheckWrites(t)
		for _, n := range c.Status(t).Nodes {
			if n.HTTP != "http://"+n.ID+":8080" || !n.Healthy {
				t.Errorf("got %+v, want HTTP = %q and Healthy = true", n, "http://"+n.ID+":8080")
			}
		}
	})
}

// An unreachable voter would cost the majority a member. So a node that never answers remains a non-voter.
func TestAnUnreachableNodeIsNotPromoted(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, harness.MemDisks{}.Unequal)
		leader := c.Node("n1")
		err := leader.Join(harness.Patient(t), cluster.JoinRequest{ID: "n2", DiskID: "unknown", Cluster: "nowhere:1"})
		if err != nil {
			t.Fatal(err)
		}
		c.RunJoining("n3", nil)
		c.WaitRole(t, "n3", harness.Voter) // the leader has considered all nodes for promotion
		if role, err := c.Role(t, "n2"); role != harness.Nonvoter {
			t.Errorf("n2 is %s, %v; want %q", role, err, harness.Nonvoter)
		}
	})
}

func TestANonVoterStaysOneAcrossARestart(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		c.RunJoining("n4", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitRole(t, "n4", harness.Nonvoter)
		c.CheckWrites(t)
		c.Kill("n4")
		c.Restart("n4")
		c.RunJoining("n5", nil)
		c.WaitRole(t, "n5", harness.Voter) // the leader has considered all nodes for promotion
		if role, err := c.Role(t, "n4"); role != harness.Nonvoter {
			t.Errorf("n4 is %s, %v; want %q", role, err, harness.Nonvoter)
		}
		if err := c.Node("n1").Transfer(harness.Patient(t), "n4"); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("transfer to a non-voter: got %v, want ErrRefused", err)
		}
		c.CheckWrites(t)
	})
}

func TestTheLeaderCanBeRemoved(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		keys := harness.NewKeyring(t)
		for range 2 {
			leader := c.WaitLeader()
			keys.Add(leader, harness.List(harness.MustTake(t, c.Node(leader), 50))...)
			if err := c.Node(leader).Remove(harness.Patient(t), leader, false); err != nil { // through itself
				t.Fatal(err)
			}
			c.Kill(leader)
			c.WaitRole(t, leader, harness.Absent)
		}
		last := c.Up()[0]
		keys.Add(last, harness.List(harness.MustTake(t, c.Node(last), 50))...)
		if s := harness.Stats(t, c.Node(last)); s.Lost != 0 {
			t.Errorf("%d keys lost, want 0", s.Lost)
		}
		if err := c.Node(last).Remove(harness.Patient(t), last, false); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("remove the last voter: got %v, want ErrRefused", err)
		}
		c.CheckWrites(t)
	})
}

func TestARemovalThatCostsTheMajorityIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		c.Kill(others[0])
		for _, id := range []string{others[1], leader} {
			if err := c.Node(leader).Remove(harness.Patient(t), id, false); !errors.Is(err, cluster.ErrRefused) {
				t.Errorf("remove %s, one of two healthy nodes: got %v; want ErrRefused", id, err)
			}
		}
		if err := c.Node(leader).Remove(harness.Patient(t), "n7", false); !errors.Is(err, cluster.ErrUnknownNode) {
			t.Errorf("remove an unknown node: got %v, want ErrUnknownNode", err)
		}
		if n := len(c.Status(t).Nodes); n != 3 {
			t.Fatalf("%d nodes are left, want 3", n)
		}
		c.Remove(t, others[0]) // the dead node can be removed
		c.CheckWrites(t)
	})
}

// With force the node is removed. The removal and all writes wait until the missing node is back. The last
// voter cannot be removed even with force.
func TestARemovalByForce(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		c.Kill(others[0])
		if err := c.Node(leader).Remove(harness.Within(t, 2*time.Second), others[1], true); !errors.Is(err, fsm.ErrOutcomeUnknown) {
			t.Fatalf("remove %s while %s is down: got %v, want ErrOutcomeUnknown",
				others[1], others[0], err)
		}
		c.Restart(others[0])
		if err := c.Node(leader).Remove(harness.Patient(t), others[1], false); err != nil { // repeated
			t.Fatal(err)
		}
		c.WaitRole(t, others[1], harness.Absent)
		c.Kill(others[1])
		c.CheckWrites(t)
		c.Remove(t, others[0])
		if err := c.Node(leader).Remove(harness.Patient(t), leader, true); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("remove the last voter: got %v, want ErrRefused", err)
		}
		c.CheckWrites(t)
	})
}

func TestThreeTwoOneThree(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, disks.Unequal)
		c.CheckWrites(t)
		c.Remove(t, "n2")
		c.CheckWrites(t)
		c.Remove(t, "n3")
		c.CheckWrites(t)
		for _, id := range []string{"n2", "n3"} {
			c.Wipe(id)
			delete(disks, id)
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
			c.CheckWrites(t)
		}
		c.Kill(c.WaitLeader()) // shows that the cluster has three nodes again
		c.CheckWrites(t)
	})
}

// A removed node with its old data directory is not accepted again, and reports why.
func TestARemovedNodeEnds(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		c.WaitRegistered(t)
		gone := c.Followers(c.WaitLeader())[0]
		if err := c.Node(c.WaitLeader()).Remove(harness.Patient(t), gone, false); err != nil {
			t.Fatal(err)
		}
		c.WaitFatal(t, gone, "removed")
		c.Kill(gone)
		c.Restart(gone)
		c.WaitFatal(t, gone, "removed")
		c.Kill(gone)
		c.CheckWrites(t)
	})
}

// A follower that was isolated for a minute has tried dozens of times to be elected. When it returns, either
// as a member or after its removal, the leader stays in place: pre-vote has kept the follower's term, and the
// members ignore a removed node.
func TestAReturningNodeDoesNotDisturb(t *testing.T) {
	t.Parallel()
	for _, removed := range []bool{false, true} {
		t.Run(fmt.Sprintf("removed %v", removed), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, func(cfg *cluster.Config) {
					harness.RareHeartbeats(cfg)
					harness.MemDisks{}.Tune(cfg)
				})
				c.WaitRegistered(t)
				leader := c.WaitLeader()
				gone := c.Followers(leader)[0]
				term := c.Status(t).Term
				c.Isolate(gone)
				if removed {
					if err := c.Node(leader).Remove(harness.Patient(t), gone, false); err != nil {
						t.Fatal(err)
					}
				}
				<-time.After(time.Minute)
				c.Heal()
				if removed {
					c.WaitFatal(t, gone, "removed")
					c.Kill(gone)
				}
				<-time.After(10 * time.Second)
				c.CheckWrites(t)
				if now := c.Status(t).Term; now > term+2 {
					t.Errorf("the term changed from %d to %d", term, now)
				}
			})
		})
	}
}
