package leadership

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

const (
	silence = 6 * time.Second // after which followers give up on a silent leader
	atOnce  = 2 * time.Second // the limit for an election that does not wait for that
)

// P9: when the leader's process dies, the others do not wait for the heartbeat timeout.
func TestP9_ADeadProcessIsSucceededAtOnce(t *testing.T) {
	for _, nodes := range []int{3, 5} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, nodes, func(cfg *cluster.Config) {
					harness.MemDisks{}.Tune(cfg)
					cfg.Heartbeat, cfg.Election = silence, silence
				})
				for range (nodes - 1) / 2 {
					leader := c.WaitLeader()
					harness.MustTake(t, c.Node(leader), 10)
					died := time.Now()
					c.Kill(leader)
					next := c.WaitLeaderOther(leader)
					harness.MustTake(t, c.Node(next), 10)
					if took := time.Since(died); took > atOnce {
						t.Errorf("%s leads after %s, want at most %v", next, took, atOnce)
					}
				}
			})
		})
	}
}

// wall is a firewall that refuses connections between certain nodes.
type wall struct {
	cluster.Network
	to   *atomic.Pointer[string]
	made *sync.Map // open connections, with the address of the other node
}

func newWall(behind cluster.Network) wall {
	return wall{behind, &atomic.Pointer[string]{}, &sync.Map{}}
}

func (w wall) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	if to := w.to.Load(); to != nil && *to == addr {
		return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	}
	conn, err := w.Network.Dial(addr, timeout)
	if err == nil {
		w.made.Store(conn, addr)
	}
	return conn, err
}

// end closes all connections to an address.
func (w wall) end(addr string) {
	w.made.Range(func(conn, to any) bool {
		if to == addr {
			conn.(net.Conn).Close()
		}
		return true
	})
}

// A follower cannot reach the leader, but the others can. The leader is not deposed.
func TestARefusedConnectionDeposesNoLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		walls := map[string]wall{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.MemDisks{}.Tune(cfg)
			cfg.Heartbeat, cfg.Election = silence, silence
			walls[cfg.NodeID] = newWall(cfg.Network)
			cfg.Network = walls[cfg.NodeID]
		})
		leader := c.WaitLeader()
		follower := c.Followers(leader)[0]
		term := c.Status(t).Term
		walls[leader].to.Store(new(harness.Addr(follower)))
		walls[follower].to.Store(new(harness.Addr(leader)))
		c.Net.KillConns(follower)
		<-time.After(silence / 2)
		if now := c.Leader(); now != leader || c.Status(t).Term != term {
			t.Errorf("%s led in term %d; now %q leads", leader, term, now)
		}
	})
}

// The four survivors of five nodes hear from each other at different times. They
// still agree on one candidate.
func TestSurvivorsInTwoPlacesElectOne(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 5, func(cfg *cluster.Config) {
			harness.MemDisks{}.Tune(cfg)
			cfg.Heartbeat, cfg.Election = silence, silence
		})
		for _, id := range []string{"n1", "n2", "n5"} { // n1 and n2 get connections to all others
			c.TransferTo(t, id)
		}
		for _, way := range []struct {
			a, b  string
			delay time.Duration
		}{{"n1", "n3", 1}, {"n2", "n4", 1}, {"n1", "n4", 2}, {"n2", "n3", 2}, {"n3", "n4", 2}, {"n1", "n2", 3}} {
			c.Net.Delay(way.a, way.b, way.delay*time.Millisecond)
			c.Net.Delay(way.b, way.a, way.delay*time.Millisecond)
		}
		<-time.After(time.Second)
		died := time.Now()
		c.Kill("n5")
		next := c.WaitLeaderOther("n5")
		if took := time.Since(died); took > atOnce {
			t.Errorf("%s leads after %s, want at most %v", next, took, atOnce)
		}
	})
}

// No node can open new connections to the leader. It continues to lead over the existing ones.
func TestAClosedPortDeposesNoLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		walls := map[string]wall{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.MemDisks{}.Tune(cfg)
			cfg.Heartbeat, cfg.Election = silence, silence
			walls[cfg.NodeID] = newWall(cfg.Network)
			cfg.Network = walls[cfg.NodeID]
		})
		leader := c.WaitLeader()
		followers := c.Followers(leader)
		for _, id := range followers {
			walls[id].to.Store(new(harness.Addr(leader)))
		}
		<-time.After(time.Minute)
		walls[leader].end(harness.Addr(followers[0]))
		<-time.After(silence / 2)
		if now := c.Leader(); now != leader {
			t.Errorf("%s led; now %q leads", leader, now)
		}
	})
}

// The candidate dies during the election. The next node takes its place.
func TestACandidateThatDiesIsSucceededToo(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 5, func(cfg *cluster.Config) {
			harness.MemDisks{}.Tune(cfg)
			cfg.Heartbeat, cfg.Election = silence, silence
		})
		c.TransferTo(t, "n5")
		<-time.After(time.Second)
		for _, a := range c.Up() {
			for _, b := range c.Followers(a) {
				c.Net.Delay(a, b, 10*time.Millisecond)
			}
		}
		c.Kill("n5")
		died := time.Now()
		for !slices.ContainsFunc(c.Node("n2").Ready(), func(check cluster.Check) bool {
			return check.Name == "leader" && !check.OK
		}) {
			<-time.After(time.Millisecond)
		}
		c.Kill("n1") // it has requested votes, but received none
		next := c.WaitLeaderOther("n5")
		if took := time.Since(died); took > atOnce {
			t.Errorf("%s leads after %s, want at most %v", next, took, atOnce)
		}
	})
}

// A dying leader closes several connections, but causes only one election.
func TestADeadLeaderIsSucceededOnce(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var stood atomic.Int32
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.MemDisks{}.Tune(cfg)
			cfg.Heartbeat, cfg.Election = silence, silence
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: writerFunc(func(line []byte) (int, error) {
				if bytes.Contains(line, []byte("is gone: starting an election")) {
					stood.Add(1)
				}
				return len(line), nil
			})})
		})
		harness.MustTake(t, c.Node("n1"), 1) // from now on each leader leases keys, so WaitEqual awaits its followers

		for range 20 {
			leader := c.WaitLeader()
			stood.Store(0)
			c.Kill(leader)
			next := c.WaitLeaderOther(leader)
			if stood.Load() != 1 {
				t.Errorf("%s leads after %d elections, want 1", next, stood.Load())
			}
			c.Restart(leader)
			c.WaitEqual(t)
		}
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// The election does not change the members or their roles.
func TestADeadLeaderTakesNoMemberWithIt(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		c.RunJoining("replica", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitEqual(t)
		members := c.Status(t).Nodes
		leader := c.WaitLeader()
		c.Kill(leader)
		c.WaitLeaderOther(leader)
		c.Restart(leader)
		c.WaitEqual(t)
		for i, n := range c.Status(t).Nodes {
			if len(members) != 4 || n.ID != members[i].ID {
				t.Errorf("member %[2]d of %[1]d is now %[3]q", len(members), i, n.ID)
			}
		}
	})
}
