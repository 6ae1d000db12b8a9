package forward

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// fakeLeader answers commands as the test says.
type fakeLeader struct {
	Leader
	answer func() propose.Answer
}

func (l fakeLeader) Propose(context.Context, []*pb.Command) []propose.Answer {
	return []propose.Answer{l.answer()}
}

// retrying returns the router of node n1, and a function that says who leads.
func retrying(t *testing.T, local Leader) (*Router, func(id string, term uint64)) {
	r := &Router{ctx: t.Context(), cfg: Config{Node: "n1", Local: local}}
	lead := func(id string, term uint64) { r.set(id, id+":1", term) }
	lead("", 0)
	return r, lead
}

// What the last word is when no try has succeeded before the deadline.
func TestRetrySaysWhatIsKnown(t *testing.T) {
	refused := errors.New("refused")
	for _, c := range []struct {
		name   string
		leader string
		errs   []error // of the tries; the last one repeats
		want   error
		not    error
	}{
		{"no leader", "", nil, failure.ErrNoLeader, fsm.ErrOutcomeUnknown},
		{"certainly not proposed", "n1", []error{failure.ErrNotLeader, fmt.Errorf("%w: x", rpc.ErrNotSent)}, failure.ErrNoLeader, fsm.ErrOutcomeUnknown},
		{"no answer once", "n1", []error{rpc.ErrNoAnswer, failure.ErrNotLeader}, fsm.ErrOutcomeUnknown, failure.ErrNoLeader},
		{"unknown once", "n1", []error{failure.ErrNotLeader, fsm.ErrOutcomeUnknown, failure.ErrNotLeader}, fsm.ErrOutcomeUnknown, failure.ErrNoLeader},
		{"success after all", "n1", []error{rpc.ErrNoAnswer, failure.ErrNotLeader, nil}, nil, failure.ErrNoLeader},
		{"a refusal is final", "n1", []error{failure.ErrNotLeader, refused, nil}, refused, failure.ErrNoLeader},
		{"busy is final", "n1", []error{failure.ErrBusy, nil}, failure.ErrBusy, failure.ErrNoLeader},
	} {
		t.Run(c.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r, lead := retrying(t, fakeLeader{})
				lead(c.leader, 1)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				tries := 0
				err := r.Retry(ctx, func(context.Context, Ref) error {
					err := c.errs[min(tries, len(c.errs)-1)]
					tries++
					return err
				})
				if !errors.Is(err, c.want) || errors.Is(err, c.not) {
					t.Errorf("Retry = %v after %d attempts, want %v and not %v", err, tries, c.want, c.not)
				}
			})
		})
	}
}

// A leader that sends heartbeats, but no answer, is busy.
func TestAskNamesTheCause(t *testing.T) {
	timesOut := func(err error) func(context.Context, Ref) error {
		return func(ctx context.Context, _ Ref) error {
			<-ctx.Done()
			return err
		}
	}
	unreachable := func(context.Context, Ref) error { return rpc.ErrNotSent }
	never := func() time.Time { return time.Time{} }

	for name, c := range map[string]struct {
		leader      string
		lastContact func() time.Time
		attempt     func(context.Context, Ref) error
		want        error
	}{
		"slow take":   {"n2", time.Now, timesOut(rpc.ErrNoAnswer), failure.ErrBusy},
		"slow read":   {"n2", time.Now, timesOut(failure.ErrNoLeader), failure.ErrBusy},
		"vanished":    {"n2", never, timesOut(rpc.ErrNoAnswer), failure.ErrNoLeader},
		"unreachable": {"n2", time.Now, unreachable, failure.ErrNoLeader},
		"election":    {"", time.Now, nil, failure.ErrNoLeader},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r, lead := retrying(t, fakeLeader{})
				r.lastContact = c.lastContact
				lead(c.leader, 1)

				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				check.ErrorIs(t, r.Ask(ctx, c.attempt), c.want)
			})
		})
	}
}

// A try at a leader that is one no more is given up at once, not at its deadline.
func TestRetryGivesUpAnOldLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r, lead := retrying(t, fakeLeader{})
		lead("old", 1)
		start := time.Now()
		go func() {
			cancelable.Sleep(t.Context(), 100*time.Millisecond)
			lead("", 2)
			cancelable.Sleep(t.Context(), 100*time.Millisecond)
			lead("new", 3)
		}()
		var asked []string
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		err := r.Retry(ctx, func(ctx context.Context, to Ref) error {
			asked = append(asked, to.ID)
			if to.ID == "old" {
				<-ctx.Done()
				return rpc.ErrNoAnswer
			}
			return nil
		})
		if err != nil || fmt.Sprint(asked) != "[old new]" || time.Since(start) != 200*time.Millisecond {
			t.Errorf("Retry = %v after %s, asked %v; want no error after 200ms, asked [old new]",
				err, time.Since(start), asked)
		}
	})
}

// A try that was cut short by another leader's election was busy for nothing.
func TestRetryRepeatsWhatAnElectionCutShort(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r, lead := retrying(t, fakeLeader{})
		lead("old", 1)
		err := r.Retry(t.Context(), func(ctx context.Context, to Ref) error {
			if to.ID == "old" {
				lead("new", 2)
				<-ctx.Done()
				return failure.ErrBusy
			}
			return nil
		})
		check.NoError(t, err)
	})
}

func TestRetryEndsWithTheNode(t *testing.T) {
	for _, c := range []struct {
		name string
		err  error
		want error
	}{{"nothing happened", failure.ErrNotLeader, failure.ErrStopped}, {"perhaps", rpc.ErrNoAnswer, fsm.ErrOutcomeUnknown}} {
		t.Run(c.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r, lead := retrying(t, fakeLeader{})
				var stop func()
				r.ctx, stop = context.WithCancel(r.ctx)
				lead("n1", 1)
				go func() {
					cancelable.Sleep(t.Context(), time.Second)
					stop()
				}()
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				if err := r.Retry(ctx, func(context.Context, Ref) error { return c.err }); !errors.Is(err, c.want) {
					t.Errorf("Retry = %v, want %v", err, c.want)
				}
			})
		})
	}
}

// If the first attempt may be in the log, the command is not reported as failed, even if a later attempt was
// definitely not proposed (P10). Nor does a command fail because its leader was replaced while the command
// waited there (P9).
func TestProposeSaysWhatIsKnown(t *testing.T) {
	done := propose.Answer{Result: &pb.Result{Key: "k"}}
	for _, c := range []struct {
		name      string
		tries     []propose.Answer
		overtaken int // the try during which another leader appears; 0: none
		want      error
	}{
		{"busy", []propose.Answer{{Err: failure.ErrBusy}}, 0, failure.ErrBusy},
		{"busy after an unknown try", []propose.Answer{{Err: rpc.ErrNoAnswer}, {Err: failure.ErrBusy}}, 0, fsm.ErrOutcomeUnknown},
		{"refused after an unknown try", []propose.Answer{{Err: fsm.ErrOutcomeUnknown}, {Err: fsm.ErrKeyspaceExhausted}}, 0, fsm.ErrOutcomeUnknown},
		{"a result after an unknown try", []propose.Answer{{Err: rpc.ErrNoAnswer}, done}, 0, nil},
		{"busy at a leader that was overtaken", []propose.Answer{{Err: failure.ErrBusy}, done}, 1, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				tries := 0
				var lead func(id string, term uint64)
				r, lead := retrying(t, fakeLeader{answer: func() propose.Answer {
					a := c.tries[min(tries, len(c.tries)-1)]
					if tries++; tries == c.overtaken {
						lead("n1", 2)
					}
					return a
				}})
				lead("n1", 1)
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
				defer cancel()
				commands := []*pb.Command{{Request: &pb.RequestID{Session: 1, Seq: 1}}}
				answers := make([]propose.Answer, 1)
				r.Forward(ctx, commands, answers)
				if err := answers[0].Err; !errors.Is(err, c.want) {
					t.Errorf("after %d tries: %v, want %v", tries, err, c.want)
				}
			})
		})
	}
}

// Nodes come and go, so a former leader must leave nothing behind.
func TestQueuesOfAFormerLeaderEnd(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r, _ := retrying(t, nil)
		former, current := r.leaderAt("n2", "n2:1"), r.leaderAt("n3", "n3:1")
		if r.leaderAt("n3", "n3:1") != current {
			t.Error("a re-elected leader got new queues, want it to keep them")
		}
		time.Sleep(2 * await.MaxRequestTime)
		withdrawnCall, withdrawnKeyCall := propose.NewCall(t.Context(), nil, 0), &keyCall{} // never sent
		propose.ClaimWaiting([]*propose.Call{withdrawnCall})
		withdrawnKeyCall.claim.Take()
		for _, l := range []Leader{former, current} {
			to := l.(*remoteLeader)
			for _, ended := range []bool{hasEnded(t, to.commands.shared, withdrawnCall), hasEnded(t, to.keys.shared, withdrawnKeyCall)} {
				if ended != (l == former) {
					t.Errorf("a queue to %s has stopped: %t, want %t", to.id, ended, l == former)
				}
			}
		}
	})
}

// A try ends with its request, with its leader, and when it is over, whether or not
// somebody waited on it before that.
func TestTryContext(t *testing.T) {
	type key struct{}
	for _, waitedOn := range []bool{false, true} {
		for name, c := range map[string]struct {
			end  func(request, leader, release func())
			want error
		}{
			"request ends": {func(request, _, _ func()) { request() }, context.Canceled},
			"leader ends":  {func(_, leader, _ func()) { leader() }, context.Canceled},
			"over":         {func(_, _, release func()) { release() }, context.Canceled},
			"deadline":     {func(_, _, _ func()) { time.Sleep(time.Minute) }, context.DeadlineExceeded},
		} {
			check.Bubble(t, func(t *testing.T) {
				parent, request := context.WithTimeout(context.WithValue(t.Context(), key{}, "v"), time.Second)
				leader, end := context.WithCancel(t.Context())
				defer end()
				defer request()
				try, release := Ref{ctx: leader}.Bind(parent)
				defer release()
				if waitedOn {
					try.Done()
				}
				synctest.Wait()
				if at, ok := try.Deadline(); try.Err() != nil ||
					try.Value(key{}) != "v" ||
					!ok ||
					time.Until(at) != time.Second {
					t.Errorf("%s: Err = %v, Value = %v, deadline in %v; want no error, v, 1s",
						name, try.Err(), try.Value(key{}), time.Until(at))
				}
				c.end(request, end, release)
				synctest.Wait()
				if err := try.Err(); !errors.Is(err, c.want) {
					t.Errorf("%s: Err = %v, want %v", name, err, c.want)
				}
				child, cancel := context.WithCancel(try)
				defer cancel()
				select {
				case <-child.Done():
				case <-time.After(time.Second):
					t.Errorf("%s, waited on before: %v: a child context is still live, want it canceled", name, waitedOn)
				}
			})
		}
	}
}

// hasEnded reports whether a queue overflows because nothing empties it any more.
func hasEnded[T any](t *testing.T, queue *await.Batcher[T], item T) bool {
	for range propose.MaxQueuedCalls + 1 {
		if err := queue.Add(t.Context(), item); err != nil {
			return errors.Is(err, failure.ErrStopped)
		}
	}
	return false
}

// TestLeaderChanges: a term without a leader, or a new one of the same, is none.
func TestLeaderChanges(t *testing.T) {
	w := &Router{}
	for _, id := range []string{"", "n1", "", "n1", "n2", "", "n3"} {
		w.countChange(&Ref{ID: id})
	}
	if got := w.Changes(); got != 2 {
		t.Errorf("Changes = %d, want 2", got)
	}
}
