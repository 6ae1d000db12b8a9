package forward

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// startQueue answers a group when something is sent to its key space's channel.
func startQueue(spaces ...string) (*spaceQueue[string], chan []string, map[string]chan bool) {
	groups, answer := make(chan []string, 100), map[string]chan bool{}
	for _, space := range spaces {
		answer[space] = make(chan bool)
	}
	size := func(s string) (int, int) { return 1, len(s) }
	return newSpaceQueue(3, 10, size, func(group []string) {
		groups <- group
		<-answer[group[0][:1]]
	}), groups, answer
}

func TestSpaceQueueGroupsByKeySpace(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		a, groups, answer := startQueue("a", "b")
		add := func(ctx context.Context, calls ...string) {
			t.Helper()
			for _, call := range calls {
				if err := a.add(ctx, call[:1], call); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
		}
		want := func(calls ...string) {
			t.Helper()
			synctest.Wait()
			select {
			case got := <-groups:
				if !slices.Equal(got, calls) {
					t.Errorf("sent %q, want %q", got, calls)
				}
			default:
				t.Errorf("sent nothing, want %q", calls)
			}
		}
		gone, leave := context.WithCancel(t.Context())
		add(t.Context(), "a1")
		want("a1")
		add(t.Context(), "a2", "b1")
		want("b1") // though a1 is under way
		add(gone, "a3")
		add(t.Context(), "a4", "a5", "a6", "a789012345")
		leave()
		answer["a"] <- true
		want("a2", "a4", "a5")
		answer["a"] <- true
		want("a6")
		answer["a"] <- true
		want("a789012345")
		answer["a"] <- true
		answer["b"] <- true
		synctest.Wait()
		if len(a.waiting) != 0 || a.count != 0 || len(groups) != 0 {
			t.Errorf("after all answers: %d calls wait in %v, and %d more RPCs were sent; want none",
				a.count, a.waiting, len(groups))
		}
	})
}

// However many wait for one key space, there is room for those of others.
func TestSpaceQueueIsBounded(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		a, groups, answer := startQueue("a", "b")
		ctx, leave := context.WithCancel(t.Context())
		var err error
		for n := 0; err == nil && n < 2*propose.MaxQueuedCalls; n++ {
			err = a.add(ctx, "a", "a")
		}
		synctest.Wait() // the queue's goroutine changes the count
		if !errors.Is(err, failure.ErrBusy) || a.count > propose.MaxQueuedCalls {
			t.Errorf("add = %v with %d waiting calls, want ErrBusy with at most %d",
				err, a.count, propose.MaxQueuedCalls)
		}
		if err := a.add(t.Context(), "b", "b"); err != nil {
			t.Errorf("add for another key space = %v, want no error", err)
		}
		synctest.Wait()
		leave()
		close(answer["a"])
		close(answer["b"])
		synctest.Wait()
		if a.count != 0 || len(groups) != 2 {
			t.Errorf("%d calls wait, and %d RPCs were sent; want 0 and 2", a.count, len(groups))
		}
	})
}

func TestABatchOfCodesWaitsWithItsOwnKeySpace(t *testing.T) {
	if got := (Config{}).spaceOf(&pb.Command{Op: &pb.Command_TakeCodes{TakeCodes: &pb.TakeCodes{Keyspace: "gifts"}}}); got != "gifts" {
		t.Errorf("spaceOf = %q, want gifts", got)
	}
}
