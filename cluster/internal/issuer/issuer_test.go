package issuer

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	bufferKeys = 20
	directKeys = bufferKeys/2 + 1 // too many for the buffer
)

// cluster is a log, and all keys that its leaders have issued.
type cluster struct {
	*parttest.Log
	t      *testing.T
	issued map[string]bool
}

func withCluster(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, &cluster{parttest.NewLog(t), t, map[string]bool{}}) })
}

func (c *cluster) row() *pb.Keyspace { return c.Keyspace(fsm.DefaultKeyspace) }

// node is an issuer that leads when the test says so.
type node struct {
	*Issuer
	c      *cluster
	term   atomic.Uint64
	paused atomic.Bool
	end    func() // ends the term
	spend  func() // fills the disk
}

func (n *node) IsElected(term uint64) bool { return n.term.Load() == term }
func (n *node) Paused() bool               { return n.paused.Load() }
func (n *node) Unpause()                   { n.paused.Store(false) }

func (n *node) Leading() (uint64, error) {
	if term := n.term.Load(); term != 0 {
		return term, nil
	}
	return 0, failure.ErrNotLeader
}

// leader returns a new node that leads in the term.
func (c *cluster) leader(term uint64) *node {
	n := &node{c: c}
	guard, spend := parttest.NewDisk(c.t)
	n.spend, n.Issuer = spend, New(Config{
		Leader: n, Proposer: c.Log, Machine: c.Machine, Disk: guard, Log: hclog.NewNullLogger(),
		Spawn: func(task func(context.Context)) { parttest.Go(c.t, task) }, Stopping: func() bool { return false },
		Commands: fsm.Version, BufferMin: bufferKeys, BufferMax: bufferKeys,
	})
	n.lead(term)
	return n
}

// lead begins a term, and returns when the buffer is full or waits for the log.
func (n *node) lead(term uint64) {
	ctx, cancel := context.WithCancel(n.c.t.Context())
	var fillers sync.WaitGroup
	n.c.t.Cleanup(fillers.Wait)
	n.end = func() {
		n.term.Store(0)
		n.Close()
		cancel()
		fillers.Wait()
	}
	n.c.SetTerm(term)
	n.Unpause()
	n.Open(ctx, term, &fillers)
	n.term.Store(term)
	synctest.Wait()
}

func split(grants []keybuf.Grant) (keys []string) {
	for _, g := range grants {
		for g.Count > 0 {
			keys = append(keys, string(g.Split(1).Keys))
		}
	}
	return keys
}

// try takes keys within a second. It checks that each is used in the log, and was never issued before.
func (n *node) try(count int) ([]string, error) {
	t := n.c.t
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	grants, err := n.Take(ctx, "", count, nil)
	keys := split(grants)
	for _, key := range keys {
		if state, err := n.c.Machine.Key("", key); err != nil || state.Row == nil {
			t.Errorf("%s is issued, but not used: %+v, %v", key, state, err)
		}
		if n.c.issued[key] {
			t.Errorf("%s is issued twice", key)
		}
		n.c.issued[key] = true
	}
	synctest.Wait()
	return keys, err
}

func (n *node) take(count int) []string {
	n.c.t.Helper()
	keys, err := n.try(count)
	if err != nil || len(keys) != count {
		n.c.t.Fatalf("%d of %d keys: %v", len(keys), count, err)
	}
	return keys
}

func (n *node) wantNoKeys(count int, want error) {
	n.c.t.Helper()
	if keys, err := n.try(count); len(keys) > 0 || !errors.Is(err, want) {
		n.c.t.Fatalf("asked for %d keys: %v, %v; want %v", count, keys, err, want)
	}
}

// takeMany takes more keys than a buffer holds, one by one.
func (n *node) takeMany() {
	n.c.t.Helper()
	for range 2 * bufferKeys {
		n.take(1)
	}
}

func (n *node) stats() keybuf.Stats { return n.Buffers()[fsm.DefaultKeyspace].Stats() }

func (n *node) holds(key string) bool {
	n.c.t.Helper()
	held, _, _, err := n.Holds("", key)
	if err != nil {
		n.c.t.Fatal(err)
	}
	return held
}

func (n *node) release() error {
	n.paused.Store(true)
	return n.Release(n.c.t.Context(), n.term.Load(), false)
}

// keysOf returns the keys at the positions of the grants.
func (n *node) keysOf(grants []*pb.Grant) []string {
	n.c.t.Helper()
	encoded, err := n.Encode("", grants)
	if err != nil || len(encoded) == 0 {
		n.c.t.Fatalf("no keys in %v: %v", grants, err)
	}
	return split(encoded)
}

func isLease(cmd *pb.Command) bool     { return cmd.GetLease() != nil }
func returnsKeys(cmd *pb.Command) bool { return len(cmd.GetRelease().GetGrants()) > 0 }

// hold delays the matching commands until the caller calls proceed.
func (c *cluster) hold(matches func(*pb.Command) bool) (proceed func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	c.Intercept(func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer {
		if matches(cmd) {
			<-ctx.Done()
		}
		return apply()
	})
	return func() {
		cancel()
		synctest.Wait()
	}
}

// Reason 1.
func TestAKeyIsUsedBeforeItIsIssued(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		proceed := c.hold(isLease)
		a := c.leader(1)
		a.wantNoKeys(1, failure.ErrBusy)
		proceed()
		b := c.leader(1) // both believe that they lead
		for _, count := range []int{1, bufferKeys / 2, directKeys, 3, bufferKeys / 2, 7} {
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
		n.wantNoKeys(directKeys, failure.ErrNotLeader)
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
			t.Errorf("%d keys are left after the term", left)
		}
		n.wantNoKeys(1, failure.ErrNotLeader)
		proceed := c.hold(isLease)
		n.lead(2)
		n.wantNoKeys(1, failure.ErrBusy)
		if commands := n.Leftovers(); len(commands) > 0 {
			t.Errorf("leftovers of an earlier term: %v", commands)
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
		n.term.Store(2)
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
		if err := <-released; err != nil {
			t.Fatal(err)
		}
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
		lent, err := n.Lend(t.Context(), loan, 2)
		if err != nil {
			t.Fatal(err)
		}
		n.end()
		loan.Repay(lent) // too late
		for _, key := range split(lent) {
			c.issued[key] = true
		}
		commands := n.Leftovers()
		if again := n.Leftovers(); len(commands) != 1 || len(again) != 0 {
			t.Fatalf("leftovers: %v, and then %v", commands, again)
		}
		c.SetTerm(2)
		if returned := c.Must(commands...).Count; returned != bufferKeys-5 {
			t.Errorf("%d keys are returned", returned)
		}
		c.leader(2).takeMany()
	})
}

// Reason 3.
func TestALentKeyIsHeldUntilItIsIssued(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		loan := &keybuf.Loan{Keyspace: fsm.DefaultKeyspace}
		lent, err := n.Lend(t.Context(), loan, 1)
		if err != nil {
			t.Fatal(err)
		}
		key := split(lent)[0]
		if other := n.take(1)[0]; other == key || !n.holds(key) {
			t.Errorf("while %s is lent: %s is issued, held: %t", key, other, n.holds(key))
		}
		loan.Repay(lent)
		if !n.holds(key) {
			t.Error("it is not held after its return")
		}
		if next := n.take(1)[0]; next != key || n.holds(key) {
			t.Errorf("after the return of %s: %s is issued, held: %t", key, next, n.holds(key))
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
		n.wantNoKeys(directKeys, failure.ErrNotLeader) // the caller may retry
		lost = append(lost, n.keysOf(<-doubted)...)
		if err := n.release(); err != nil {
			t.Fatal(err)
		}
		n.end()
		c.leader(2).takeMany()
		for _, key := range lost {
			if state, _ := c.Machine.Key("", key); c.issued[key] || state.Row == nil {
				t.Errorf("%s: issued %t, %+v", key, c.issued[key], state)
			}
		}
	})
}

// Reason 4.
func TestAFailedReleaseKeepsItsKeysOnlyIfThereIsNoDoubt(t *testing.T) {
	for cause, wantLost := range map[error]uint64{failure.ErrBusy: 0, fsm.ErrOutcomeUnknown: bufferKeys - 1} {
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
				t.Errorf("%v, want %v", err, cause)
			}
			if s := n.stats(); s.Lost != wantLost || s.Available != bufferKeys-1-int(wantLost) {
				t.Errorf("%v: %+v", cause, s)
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
		if err := <-released; err != nil {
			t.Fatal(err)
		}
		n.Resume(1) // late, from an earlier term
		n.wantNoKeys(1, failure.ErrNotLeader)
		n.wantNoKeys(directKeys, failure.ErrNotLeader)
		time.Sleep(3 * time.Second)
		if used, entered := c.row().Used, n.Enter(); used != 1+bufferKeys/2 || entered {
			t.Errorf("in the pause: %d keys are used, a caller may enter: %t", used, entered)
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
		lent, err := n.Lend(t.Context(), loan, 2)
		if !entered || err != nil {
			t.Fatal(entered, err)
		}
		time.AfterFunc(servedTimeout/2, func() {
			loan.Repay(lent)
			n.Leave()
		})
		if err := n.release(); err != nil || c.row().Used != 0 {
			t.Errorf("%d keys are still used: %v", c.row().Used, err)
		}
	})
}

func TestTheLeaseOfACallerWhoGaveUpIsReleased(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		proceed := c.hold(isLease)
		n.wantNoKeys(directKeys, failure.ErrBusy)
		before := c.Machine.Applied()
		proceed()
		if used := c.row().Used; used != bufferKeys || c.Machine.Applied() < before+2 {
			t.Errorf("%d keys are used after %d entries", used, c.Machine.Applied()-before)
		}
	})
}

// The leader retries a refused release, but not on a spent disk, where others would wait for hours.
func TestAnUnissuedLeaseIsGivenUpOnASpentDisk(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		proceed := c.hold(isLease)
		n.wantNoKeys(directKeys, failure.ErrBusy)
		c.Intercept(func(*pb.Command, func() []propose.Answer) []propose.Answer {
			return propose.FailAll(1, failure.ErrDiskFull)
		})
		proceed()
		n.wantNoKeys(directKeys, failure.ErrBusy)
		n.spend()
		n.wantNoKeys(directKeys, failure.ErrDiskFull)
	})
}

func TestTheSealIsBrokenBeforeTheFirstKey(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		n := c.leader(1)
		if _, ok := n.TakeBuffered("", 1, nil); ok || c.row().Seal != pb.Keyspace_SEALED {
			t.Errorf("with a full buffer: %v, a key at once: %t", c.row().Seal, ok)
		}
		n.take(1)
		if _, ok := n.TakeBuffered("", 1, nil); !ok || fsm.MaySeal(c.row()) {
			t.Errorf("after the first key: %v, a key at once: %t", c.row().Seal, ok)
		}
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
			if n.DrawJump(next.term, next.handedOver); n.Jump() == 0 || (n.Jump() == first) != next.same {
				t.Errorf("%+v: %x after %x", next, n.Jump(), first)
			}
		}
	})
}
