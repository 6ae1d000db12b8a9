package leadership

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Raft's flag for a transfer in progress can outlive the transfer and even the term (raft#696). This happens
// if replication to the target has backed off, a second transfer waits for the first one, and leadership ends
// in the meantime. Afterwards, every node must be able to lead again and accept a write.
func TestTransfersToANodeThatIsAway(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		for range 8 {
			leader := c.WaitLeader()
			away := c.Followers(leader)[0]
			c.Kill(away)
			harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
			<-time.After(4 * time.Second)
			for range 3 {
				if err := c.Node(leader).Transfer(harness.Patient(t), away); !errors.Is(err, cluster.ErrRefused) {
					t.Errorf("transfer to a dead node: got %v, want ErrRefused", err)
				}
			}
			c.Isolate(leader)
			<-time.After(5 * time.Second)
			c.Heal()
			c.Restart(away)
		}
		eachLeads(t, c)
	})
}

// Transfers race with network cuts at various moments.
func TestTransfersRacedWithCuts(t *testing.T) {
	t.Parallel()
	const step, latest = 4 * time.Millisecond, 200 * time.Millisecond
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		for delay := time.Duration(0); delay <= latest; delay += step {
			leader := c.WaitLeader()
			target := c.Followers(leader)[0]
			for _, other := range c.Followers(leader) { // makes transfers take some time
				c.Net.Delay(leader, other, 10*time.Millisecond)
				c.Net.Delay(other, leader, 10*time.Millisecond)
			}
			var race sync.WaitGroup
			race.Go(func() {
				err := c.Node(leader).Transfer(harness.Within(t, harness.ClientDeadline), target)
				if err != nil && !errors.Is(err, cluster.ErrRefused) && !harness.MayFail(err) {
					t.Errorf("transfer: %v", err)
				}
			})
			<-time.After(delay)
			if delay%(2*step) == 0 {
				c.Net.CutBoth(leader, target)
			} else {
				c.Isolate(leader)
			}
			race.Wait()
			c.WaitLeader()
			c.Heal()
		}
		eachLeads(t, c)
	})
}

// If no target is given, the leader skips unreachable nodes. Raft itself would choose the first node with the
// longest log, and fail. A transfer to an unreachable node is refused at once.
func TestTransferChoosesWhoIsThere(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		for _, id := range c.Up() {
			leader := c.WaitLeader()
			if id == leader {
				continue
			}
			c.Kill(id)
			begin := time.Now()
			if err := c.Node(leader).Transfer(harness.Patient(t), id); !errors.Is(err, cluster.ErrRefused) ||
				!strings.Contains(err.Error(), id) {
				t.Errorf("to %s, which is down: got %v; want ErrRefused with %q", id, err, id)
			}
			if err := c.Node(leader).Transfer(harness.Patient(t), ""); err != nil {
				t.Errorf("%s leads, %s is down: %v", leader, id, err)
			}
			if took := time.Since(begin); took > 3*time.Second {
				t.Errorf("the transfers took %s, want at most %v", took, 3*time.Second)
			}
			c.WaitLeaderOther(leader)
			c.Restart(id)
			c.WaitEqual(t)
		}
	})
}

// eachLeads makes each node the leader and lets it accept a write.
func eachLeads(t *testing.T, c *harness.Cluster) {
	t.Helper()
	for _, id := range c.Up() {
		harness.MustCreate(t, c.TransferTo(t, id), harness.LinkTo("http://example.com/"+id))
	}
	c.WaitEqual(t)
}

func TestTransferChoosesOrObeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		if err := c.Node(others[0]).Transfer(harness.Patient(t), others[1]); err != nil { // through a follower
			t.Fatal(err)
		}
		if now := c.WaitLeaderOther(leader); now != others[1] {
			t.Errorf("%s leads, not %s", now, others[1])
		}
		if err := c.Node(leader).Transfer(harness.Patient(t), "n9"); !errors.Is(err, cluster.ErrUnknownNode) {
			t.Errorf("to an unknown node: got %v, want ErrUnknownNode", err)
		}
		c.Kill(leader)
		if err := c.Node(others[1]).Transfer(harness.Patient(t), leader); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("to a dead node: got %v, want ErrRefused", err)
		}
		c.CheckWrites(t) // the leader is unchanged
	})
}

// If the response to a transfer without a target is lost because leadership has moved, the request is not
// retried: leadership would move again and again.
func TestTransferToAnyNodeMovesOnce(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		for range 20 {
			leader := c.WaitLeader()
			through := c.Node(c.Followers(leader)[0])
			before := harness.Term(t, through)
			if err := through.Transfer(harness.Patient(t), ""); err != nil {
				t.Fatal(err)
			}
			c.WaitLeader()
			c.WaitEqual(t) // all nodes know the new term
			if after := harness.Term(t, through); after != before+1 {
				t.Errorf("one transfer from term %d led to term %d", before, after)
			}
		}
	})
}

// Before a node stops, it transfers leadership and still answers requests through the new leader. A single
// node keeps its leadership.
func TestHandOverBeforeTheEnd(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{1, 3} {
		check.Bubble(t, func(t *testing.T) {
			c := harness.Start(t, nodes, harness.MemDisks{}.Tune)
			leader := c.WaitLeader()
			n := c.Node(leader)
			harness.MustCreate(t, n, harness.LinkTo("http://example.com/before"))
			n.HandOver(harness.Patient(t))
			harness.MustCreate(t, n, harness.LinkTo("http://example.com/after"))
			if leads := c.WaitLeader() == leader; leads != (nodes == 1) {
				t.Errorf("with %d nodes: the node still leads: %v", nodes, leads)
			}
			n.HandOver(harness.Patient(t)) // does nothing the second time
		})
	}
}

// A former leader still has idle connections to the other nodes. They are useless once these nodes have
// restarted, and must not cost it an election.
func TestAFormerLeaderWinsAfterOthersRestarted(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		former := c.WaitLeader()
		others := c.Followers(former)
		for i, id := range others {
			c.TransferTo(t, others[1-i])
			c.Stop(id)
			c.Restart(id)
			c.WaitEqual(t)
		}
		term := c.Status(t).Term
		if err := c.Node(c.WaitLeader()).Transfer(harness.Patient(t), former); err != nil {
			t.Fatal(err)
		}
		if now, elections := c.WaitLeader(), c.Status(t).Term-term; now != former || elections != 1 {
			t.Errorf("%s leads after %d elections, want %s after one", now, elections, former)
		}
	})
}

// After a transfer has timed out, only its target must wait for the next one.
func TestAFailedTransferDoesNotBlockOtherTargets(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, disks.Tune)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		release := disks[others[0]].Hang()
		harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))
		err := c.Node(leader).Transfer(harness.Patient(t), others[0])
		release()
		if !errors.Is(err, cluster.ErrRefused) || !strings.Contains(err.Error(), "timeout") {
			t.Fatalf(`transfer to a node whose disk hangs: got %v, want ErrRefused with "timeout"`,
				err)
		}
		if err := c.Node(leader).Transfer(harness.Patient(t), others[0]); !errors.Is(err, cluster.ErrRefused) {
			t.Errorf("the same transfer again: got %v, want ErrRefused", err)
		}
		if err := c.Node(leader).Transfer(harness.Patient(t), ""); err != nil {
			t.Fatal(err)
		}
		if now := c.WaitLeaderOther(leader); now != others[1] {
			t.Errorf("%s leads, not %s", now, others[1])
		}
	})
}
