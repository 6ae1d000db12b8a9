package issuer

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Reason 1.
func TestAKeyIsUsedBeforeItIsIssued(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		proceed := c.hold(isLease)
		a := c.leader(1)
		a.wantNoKeys(1, failure.ErrBusy)
		proceed()
		b := c.leader(1) // both believe that they lead
		for _, count := range []int{1, bufferKeys / 2, oversizeKeys, 3, bufferKeys / 2, 7} {
			a.take(count)
			b.take(count)
		}
	})
}

// Reason 2.
func TestABufferOnlyGetsLeasesOfItsTerm(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		proceed := c.hold(isLease)
		n := c.leader(1)
		c.SetTerm(3) // it has lost leadership and won again, and has not noticed yet
		proceed()
		n.wantNoKeys(1, failure.ErrBusy)
		n.wantNoKeys(oversizeKeys, failure.ErrNotLeader)
		if c.row().Used == 0 {
			t.Error("this test has shown nothing: no lease was applied")
		}
	})
}

// Reason 2.
func TestABufferIsEmptyWhenATermBegins(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		n.take(1)
		n.end()
		if left := n.stats().Available; left != 0 {
			t.Errorf("%d keys are left after the term, want none", left)
		}
		n.wantNoKeys(1, failure.ErrNotLeader)
		proceed := c.hold(isLease)
		n.lead(2)
		n.wantNoKeys(1, failure.ErrBusy)
		if commands := n.Leftovers(); len(commands) > 0 {
			t.Errorf("leftovers of an earlier term: got %v, want none", commands)
		}
		proceed()
		n.takeMany()
	})
}

// Reason 2: leadership may end at any moment of its beginning.
func TestNoBufferOpensInATermThatHasEnded(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		n.end()
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		n.Open(ended, 2, &sync.WaitGroup{})
		n.Term.Store(2)
		n.wantNoKeys(1, failure.ErrNotLeader)
	})
}

// Reason 3.
func TestKeysLeaveTheBufferBeforeTheyAreReleased(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		n.take(3)
		proceed := c.hold(returnsKeys)
		released := make(chan error, 1)
		go func() { released <- n.release() }()
		synctest.Wait()
		n.wantNoKeys(1, failure.ErrNotLeader)
		proceed()
		check.NoError(t, <-released)
		n.end()
		next := c.leader(2)
		if row := c.row(); row.Used != 3+bufferKeys || row.Lost != 0 {
			t.Errorf("%d keys are used and %d lost, want those issued and one buffer", row.Used, row.Lost)
		}
		next.takeMany()
	})
}

// Reason 3.
func TestLeftoversAreKeysThatNobodyHas(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		n.take(3)
		loan := &keybuf.Loan{Keyspace: fsm.DefaultKeyspace}
		lent, err := n.Lend(t.Context(), loan, 2, MayWait)
		check.NoError(t, err)
		n.end()
		loan.Repay(lent) // too late
		for _, key := range split(lent) {
			c.issued[key] = true
		}
		commands := n.Leftovers()
		if again := n.Leftovers(); len(commands) != 1 || len(again) != 0 {
			t.Fatalf("Leftovers = %v, and then %v; want one command, and then none", commands, again)
		}
		c.SetTerm(2)
		if returned := c.Must(commands...).Count; returned != bufferKeys-5 {
			t.Errorf("%d keys are returned, want %d", returned, bufferKeys-5)
		}
		c.leader(2).takeMany()
	})
}

// Reason 3.
func TestALentKeyIsHeldUntilItIsIssued(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		loan := &keybuf.Loan{Keyspace: fsm.DefaultKeyspace}
		lent, err := n.Lend(t.Context(), loan, 1, MayWait)
		check.NoError(t, err)
		key := split(lent)[0]
		if other := n.take(1)[0]; other == key || !n.holds(key) {
			t.Errorf("while %s is lent: %s is issued, held: %t; want another key issued, and this one held", key, other, n.holds(key))
		}
		loan.Repay(lent)
		if !n.holds(key) {
			t.Errorf("%s is not held after its return, want it back in the buffer", key)
		}
		if next := n.take(1)[0]; next != key || n.holds(key) {
			t.Errorf("after the return of %s: %s is issued, held: %t; want it issued, and no longer held", key, next, n.holds(key))
		}
	})
}

// Reason 4.
func TestKeysOfALeaseInDoubtAreLost(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		doubted := make(chan []*pb.Grant, 1)
		doubtOnce := func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer {
			answers := apply()
			if !isLease(cmd) || answers[0].Result.Code != pb.Code_OK {
				return answers
			}
			c.Intercept(nil)
			doubted <- answers[0].Result.Grants
			return propose.FailAll(1, fsm.ErrOutcomeUnknown)
		}
		c.Intercept(doubtOnce)
		n := c.leader(1)
		lost := n.keysOf(<-doubted)
		n.take(1)
		c.Intercept(doubtOnce)
		n.wantNoKeys(oversizeKeys, failure.ErrNotLeader) // the caller may retry
		lost = append(lost, n.keysOf(<-doubted)...)
		check.NoError(t, n.release())
		n.end()
		c.leader(2).takeMany()
		for _, key := range lost {
			if state, _ := c.Machine.Key("", key); c.issued[key] || state.Row == nil {
				t.Errorf("%s is issued: %t, with the state %+v; want it used, but never issued", key, c.issued[key], state)
			}
		}
	})
}

// Reason 4.
func TestAFailedReleaseKeepsItsKeysOnlyIfThereIsNoDoubt(t *testing.T) {
	for cause, kept := range map[error]int{failure.ErrBusy: bufferKeys - 1, fsm.ErrOutcomeUnknown: 0} {
		withCluster(t, func(t *testing.T, c *cluster) {
			n := c.leader(1)
			n.take(1)
			c.Intercept(func(_ *pb.Command, apply func() []propose.Answer) []propose.Answer {
				if failure.MaybeDone(cause) {
					apply()
				}
				return propose.FailAll(1, cause)
			})
			if err := n.release(); !errors.Is(err, cause) {
				t.Errorf("Release = %v, want %v", err, cause)
			}
			if s := n.stats(); s.Available != kept {
				t.Errorf("after %v: the buffer has %d keys, want %d", cause, s.Available, kept)
			}
			c.Intercept(nil)
			n.Resume(1)
			n.takeMany()
		})
	}
}

// Reason 5. Package writes tests the order of the steps of a restore.
func TestNothingIsLeasedBetweenReleaseAndTheNextTerm(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(2)
		n.take(1)
		proceed := c.hold(isLease)
		n.take(bufferKeys / 2) // starts a lease, whose keys Release must return too
		released := make(chan error, 1)
		go func() { released <- n.release() }()
		time.Sleep(time.Second)
		proceed()
		check.NoError(t, <-released)
		n.Resume(1) // late, from an earlier term
		n.wantNoKeys(1, failure.ErrNotLeader)
		n.wantNoKeys(oversizeKeys, failure.ErrNotLeader)
		time.Sleep(3 * time.Second)
		if used, entered := c.row().Used, n.Enter(); used != 1+bufferKeys/2 || entered {
			t.Errorf("in the pause: %d keys are used, a caller may enter: %t; want %d, and nobody to enter", used, entered, 1+bufferKeys/2)
		}
		n.end()
		n.lead(2)
		n.takeMany()
	})
}

func TestReleaseWaitsForLoans(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		loan := &keybuf.Loan{Keyspace: fsm.DefaultKeyspace}
		entered := n.Enter()
		lent, err := n.Lend(t.Context(), loan, 2, MayWait)
		if !entered || err != nil {
			t.Fatalf("Enter = %t, and Lend returns %v; want to enter and get keys", entered, err)
		}
		time.AfterFunc(borrowersTimeout/2, func() {
			loan.Repay(lent)
			n.Leave()
		})
		if err := n.release(); err != nil || c.row().Used != 0 {
			t.Errorf("Release = %v, and %d keys are still used; want no error and no keys", err, c.row().Used)
		}
	})
}

func TestTheLeaseOfACallerWhoGaveUpIsReleased(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		proceed := c.hold(isLease)
		n.wantNoKeys(oversizeKeys, failure.ErrBusy)
		before := c.Machine.Applied()
		proceed()
		if used := c.row().Used; used != bufferKeys || c.Machine.Applied() < before+2 {
			t.Errorf("%d keys are used after %d entries, want %d after a lease and a release", used, c.Machine.Applied()-before, bufferKeys)
		}
	})
}

// The leader retries a refused release, but not on a completely full disk, where others would wait for hours.
func TestAnUnissuedLeaseIsGivenUpOnACompletelyFullDisk(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		proceed := c.hold(isLease)
		n.wantNoKeys(oversizeKeys, failure.ErrBusy)
		c.Intercept(func(*pb.Command, func() []propose.Answer) []propose.Answer {
			return propose.FailAll(1, failure.ErrDiskFull)
		})
		proceed()
		n.wantNoKeys(oversizeKeys, failure.ErrBusy)
		n.fillDisk()
		n.wantNoKeys(oversizeKeys, failure.ErrDiskFull)
	})
}

func TestNoKeyIsLeasedBeforeTheFirstRequest(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		c.awaitsRequest = true
		n := c.leader(1)
		time.Sleep(time.Minute)
		check.Equal(t, c.row().Used, 0)

		n.take(1)
		n.end()

		// Later leaders fill their buffers at once.
		check.Equal(t, c.leader(2).stats().Available, bufferKeys)
	})
}

func TestOnlyAPlannedSuccessorKeepsTheJump(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		n.take(1)
		n.end()
		n.DrawJump(2, false)
		n.lead(2)
		first := c.row().Jump
		n.end()
		for _, next := range []struct {
			term             uint64
			handedOver, same bool
		}{{3, true, true}, {3, false, false}, {4, true, false}} {
			n.DrawJump(next.term, next.handedOver)
			if n.Jump() == 0 || (n.Jump() == first) != next.same {
				t.Errorf("%+v: the jump is %x after %x; want one that is not 0, and the same: %t", next, n.Jump(), first, next.same)
			}
		}
	})
}
