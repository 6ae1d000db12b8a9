package membership

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Two removals can each be safe, but together cost the majority. kgs checks and performs removals one at a time.
//
// One of four voters is dead. After either of two removals a healthy majority remains, but not after both.
func TestTwoRemovalsAtOnce(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 4, disks.Unequal)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		c.Kill(others[2])
		for _, id := range others[:2] { // so that both checks overlap
			c.Net.Delay(leader, id, 20*time.Millisecond)
		}
		time.AfterFunc(150*time.Millisecond, disks[leader].Hang()) // so that the first removal takes time
		var errs [2]error
		var admins sync.WaitGroup
		for i := range errs {
			admins.Go(func() { errs[i] = c.Node(leader).Remove(harness.Patient(t), others[i], false) })
		}
		admins.Wait()
		removed := 0
		for i, err := range errs {
			switch {
			case err == nil:
				removed++
				c.Kill(others[i])
			case !errors.Is(err, cluster.ErrRefused):
				t.Errorf("remove %s: got %v, want ErrRefused", others[i], err)
			}
		}
		if removed != 1 {
			t.Fatalf("%d of two removals succeeded: %v; want removed = 1", removed, errs)
		}
		c.CheckWrites(t)
	})
}

// A node that is removed after it has joined is not a member any more, even if the leader is
// promoting it at the same time.
func TestANodeIsRemovedWhileItIsPromoted(t *testing.T) {
	t.Parallel()
	for after := time.Duration(0); after < 1500*time.Millisecond; after += 50 * time.Millisecond { // twice in each round trip
		check.Bubble(t, func(t *testing.T) {
			c := harness.Start(t, 1, harness.MemDisks{}.Unequal)
			harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
			c.Net.Delay("n1", "n2", 50*time.Millisecond)
			c.Net.Delay("n2", "n1", 50*time.Millisecond)
			c.RunJoining("n2", nil)
			check.AwaitTrue(t, "n2 is a member", func() bool { return len(c.Status(t).Nodes) == 2 })
			<-time.After(after)
			if err := c.Node("n1").Remove(harness.Patient(t), "n2", false); err != nil {
				t.Fatal(err)
			}
			<-time.After(time.Second)
			if role, err := c.Role(t, "n2"); role != harness.Absent {
				t.Errorf("removed %s after it joined: n2 is %s, %v; want %q",
					after, role, err, harness.Absent)
			}
		})
	}
}

// A voter with a full disk does not count towards a healthy majority. A forced removal of the other voter is
// started anyway. It cannot complete, and the request ends at its deadline.
func TestAVoterWithoutRoomIsNotHealthy(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 3, harness.Heartbeat)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		disks.Fill(harness.DiskCompletelyFull, others[0])
		harness.WaitDiskFull(t, c.Node(others[0]), true)
		err := c.Node(leader).Remove(harness.Patient(t), others[1], false)
		if !errors.Is(err, cluster.ErrRefused) || !strings.Contains(err.Error(), "disk full on "+others[0]) {
			t.Errorf("remove %s, with a full disk on %s: got %v; want ErrRefused with %q",
				others[1], others[0], err, "disk full on "+others[0])
		}
		harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/"))

		for _, deadline := range []time.Duration{10 * time.Second, time.Second} { // the second request finds the first one in progress
			start := time.Now()
			if err := c.Node(leader).Remove(harness.Within(t, deadline), others[1], true); !errors.Is(err, fsm.ErrOutcomeUnknown) &&
				!errors.Is(err, cluster.ErrBusy) {
				t.Errorf("by force: got %v, want ErrOutcomeUnknown or ErrBusy", err)
			}
			if took := time.Since(start); took > deadline+time.Second {
				t.Errorf("by force, with a deadline of %s: took %s", deadline, took)
			}
		}
		c.Kill(others[1])
		disks.Fill(harness.DiskRoomy, others[0])
		check.Await(t, "a link after the disks have space again", func() error {
			return harness.Create(harness.Patient(t), c.Node(leader), harness.LinkTo("http://example.com/"), nil).Err
		})
		c.WaitRole(t, others[1], harness.Absent)
		c.CheckWrites(t)
	})
}

// A node with a full disk cannot store the log, so it is not promoted until it has caught up.
func TestANodeWithoutRoomIsNotPromoted(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 1, harness.Heartbeat)
		harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
		disks.Fill(harness.DiskCompletelyFull, "n2")
		c.RunJoining("n2", nil)
		c.WaitRole(t, "n2", harness.Nonvoter)
		<-time.After(10 * time.Second)
		if role, err := c.Role(t, "n2"); role != harness.Nonvoter {
			t.Errorf("n2 has a full disk and is %s, %v; want %q", role, err, harness.Nonvoter)
		}
		harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
		disks.Fill(harness.DiskRoomy, "n2")
		c.WaitRole(t, "n2", harness.Voter)
		c.CheckWrites(t)
	})
}

// The leader cannot commit anything, not even the barrier of its own term, because the disk of the only other
// node is full. It still stops within its deadlines.
func TestALeaderWithoutAMajorityOfDisksStops(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disks := harness.StartOnSizedDisks(t, 2, harness.Heartbeat)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		other := c.Followers(leader)[0]
		harness.MustTake(t, c.Node(leader), 1) // it returns the other keys when it stops, and so has the longer log
		disks.Fill(harness.DiskCompletelyFull, other)
		harness.WaitDiskFull(t, c.Node(other), true)
		c.Stop(leader)
		c.Restart(leader)
		check.AwaitTrue(t, leader+" is elected again", func() bool {
			s, err := c.Node(leader).Status(harness.Patient(t))
			return err == nil && s.Leader == leader
		})
		<-time.After(time.Second)
		start := time.Now()
		c.Stop(leader)
		if took := time.Since(start); took > 20*time.Second {
			t.Errorf("stopping took %s, want at most %v", took, 20*time.Second)
		}
	})
}

// An admin enters the address of a member for a new node. The join is refused with the reason and changes
// nothing. With its own address, the node joins.
func TestAJoinAtAnothersAddress(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		other := c.Followers(leader)[0]
		for _, through := range []string{leader, other} {
			for _, disk := range []string{"", "unknown"} {
				err := c.Node(through).Join(harness.Patient(t), cluster.JoinRequest{
					ID:      "n4",
					DiskID:  disk,
					Cluster: harness.Addr(other),
				})
				if !errors.Is(err, cluster.ErrRefused) ||
					!strings.Contains(err.Error(), fmt.Sprintf("%s is the address of %s", harness.Addr(other), other)) {
					t.Errorf("n4 at the address of %s, through %s: %v", other, through, err)
				}
			}
		}
		if row, err := c.Node(leader).Machine().Node("n4"); row != nil || err != nil {
			t.Errorf("n4 was recorded anyway: got %v, %v; want nil and no error", row, err)
		}
		c.RunJoining("n5", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitRole(t, "n5", harness.Nonvoter)
		if err := c.Node(leader).Remove(harness.Patient(t), "n5", false); err != nil {
			t.Fatal(err)
		}
		c.RunJoining("n4", nil)
		c.WaitRole(t, "n4", harness.Voter)
	})
}

// Moving a voter to an address where it does not listen would cost the majority a member.
func TestAMemberDoesNotMoveToWhereItIsNot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		row, err := c.Node(leader).Machine().Node(c.Followers(leader)[0])
		if err != nil {
			t.Fatal(err)
		}
		err = c.Node(leader).Join(harness.Patient(t), cluster.JoinRequest{
			ID:      row.Id,
			DiskID:  row.DiskId,
			Cluster: "nowhere:1",
		})
		if want := "does not answer"; !errors.Is(err, cluster.ErrRefused) || !strings.Contains(err.Error(), want) {
			t.Errorf("move %s to an address where nobody listens: got %v, want ErrRefused with %q",
				row.Id, err, want)
		}
		for _, n := range c.Status(t).Nodes {
			if n.Cluster != harness.Addr(n.ID) {
				t.Errorf("%s was moved to %s", n.ID, n.Cluster)
			}
		}
		c.CheckWrites(t)
	})
}

// An admin repeats the join of a member with only the required arguments.
func TestARepeatedJoinChangesNothing(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		c.RunJoining("n4", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitRole(t, "n4", harness.Nonvoter)
		c.WaitRegistered(t)
		leader := c.Node(c.WaitLeader())
		if err := leader.Join(harness.Patient(t), cluster.JoinRequest{ID: "n4", Cluster: harness.Addr("n4")}); err != nil {
			t.Fatal(err)
		}
		<-time.After(10 * time.Second)
		for _, n := range c.Status(t).Nodes {
			if n.HTTP != "http://"+n.ID+":8080" || (n.Role == cluster.RoleNonvoter) != (n.ID == "n4") {
				t.Errorf("got %+v, want its own HTTP address, and only n4 as a non-voter", n)
			}
		}
	})
}

// An admin mistypes the id of the node to remove, and the leader dies before it can answer.
func TestANodeThatNeverWasIsNotRemoved(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Unequal)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		through := c.Followers(leader)[0]
		c.Net.Delay(leader, through, 50*time.Millisecond)
		removed := make(chan error, 1)
		go func() { removed <- c.Node(through).Remove(harness.Patient(t), "n33", false) }()
		<-time.After(20 * time.Millisecond)
		c.Kill(leader)
		check.ErrorIs(t, <-removed, cluster.ErrUnknownNode)
	})
}
