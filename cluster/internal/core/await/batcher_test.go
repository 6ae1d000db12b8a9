package await

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// sentBatch is a batch of strings. Call done to answer it.
type sentBatch struct {
	group []string
	done  func()
}

func startBatcher(t *testing.T, c Limits) (*Batcher[string], chan sentBatch, context.CancelFunc) {
	ctx, stop := context.WithCancel(t.Context())
	t.Cleanup(stop)
	groups := make(chan sentBatch, 100)
	g := NewBatcher(ctx, c, func(s string) (int, int) { return 1, len(s) },
		func(group []string, done func()) { groups <- sentBatch{slices.Clone(group), done} })
	return g, groups, stop
}

var roomy = Limits{Queued: 100, InFlight: 1, Count: 100, Bytes: 1000}

func addAll(t *testing.T, g *Batcher[string], items ...string) {
	t.Helper()
	for _, item := range items {
		if err := g.Add(t.Context(), item); err != nil {
			t.Fatal(err)
		}
	}
}

// next returns the batch that is sent now, without waiting in virtual time.
func next(t *testing.T, groups chan sentBatch, want ...string) func() {
	t.Helper()
	synctest.Wait()
	select {
	case g := <-groups:
		if !slices.Equal(g.group, want) {
			t.Fatalf("got the batch %q, want %q", g.group, want)
		}
		return g.done
	default:
		t.Fatalf("got no batch, want %q", want)
		return nil
	}
}

func none(t *testing.T, groups chan sentBatch) {
	t.Helper()
	synctest.Wait()
	select {
	case g := <-groups:
		t.Fatalf("got the batch %q, want none", g.group)
	default:
	}
}

func TestBatcherSendsALoneItemAtOnceAndGroupsTheRest(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g, groups, _ := startBatcher(t, roomy)
		start := time.Now()
		addAll(t, g, "a")
		done := next(t, groups, "a")
		addAll(t, g, "b", "c", "d")
		none(t, groups) // a is in flight
		done()
		done = next(t, groups, "b", "c", "d")
		done()
		none(t, groups)
		if time.Since(start) != 0 {
			t.Errorf("the batcher waited %s for a timer, want no wait", time.Since(start))
		}
	})
}

func TestBatcherKeepsItsBoundsAndTheOrder(t *testing.T) {
	for _, c := range []struct {
		name   string
		config Limits
		items  []string
		want   [][]string
	}{
		{"count", Limits{Queued: 100, InFlight: 1, Count: 2, Bytes: 1000},
			[]string{"b", "c", "d", "e", "f"}, [][]string{{"b", "c"}, {"d", "e"}, {"f"}}},
		{"bytes", Limits{Queued: 100, InFlight: 1, Count: 100, Bytes: 4},
			[]string{"bb", "cc", "d", "eeee", "f"}, [][]string{{"bb", "cc"}, {"d"}, {"eeee"}, {"f"}}},
		{"an item over the bound goes alone", Limits{Queued: 100, InFlight: 1, Count: 100, Bytes: 3},
			[]string{"b", "cccccc", "d", "e"}, [][]string{{"b"}, {"cccccc"}, {"d", "e"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				g, groups, _ := startBatcher(t, c.config)
				addAll(t, g, "a")
				done := next(t, groups, "a")
				addAll(t, g, c.items...)
				for _, want := range c.want {
					done()
					done = next(t, groups, want...)
				}
				done()
				none(t, groups)
			})
		})
	}
}

func TestBatcherSendsOnlyFullGroupsBehindOthers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g, groups, stop := startBatcher(t, Limits{Queued: 100, InFlight: 10, Count: 3, Bytes: 9, OnlyFull: true})
		addAll(t, g, "a")
		ends := []func(){next(t, groups, "a")}
		addAll(t, g, "b", "c")
		none(t, groups)
		addAll(t, g, "d", "e", "123456789", "f")
		ends = append(ends, next(t, groups, "b", "c", "d"), next(t, groups, "e"), next(t, groups, "123456789"))
		for _, end := range ends {
			none(t, groups)
			end()
		}
		last := next(t, groups, "f")
		addAll(t, g, "g")
		none(t, groups)
		stop() // nobody is left behind
		next(t, groups, "g")()
		last()
	})
}

func TestBatcherHasSomeGroupsUnderWay(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := roomy
		c.InFlight = 2
		g, groups, _ := startBatcher(t, c)
		addAll(t, g, "a")
		first := next(t, groups, "a")
		addAll(t, g, "b")
		next(t, groups, "b")
		addAll(t, g, "c", "d")
		none(t, groups)
		first() // in any order
		next(t, groups, "c", "d")
	})
}

func TestBatcherRefusesWhenItsQueueIsFull(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := roomy
		c.Queued = 2
		g, groups, stop := startBatcher(t, c)
		addAll(t, g, "a")
		done := next(t, groups, "a")
		addAll(t, g, "b", "c")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := g.Add(ctx, "d"); !errors.Is(err, failure.ErrBusy) {
			t.Errorf("with a full queue: Add = %v, want ErrBusy", err)
		}
		waiting := make(chan error, 1)
		go func() { waiting <- g.Add(t.Context(), "e") }()
		synctest.Wait()
		done()
		next(t, groups, "b", "c", "e")
		if err := <-waiting; err != nil {
			t.Errorf("with room again: Add = %v, want no error", err)
		}
		addAll(t, g, "f", "h")
		go func() { waiting <- g.Add(t.Context(), "g") }()
		synctest.Wait()
		stop()
		if err := <-waiting; !errors.Is(err, failure.ErrStopped) {
			t.Errorf("after the stop: Add = %v, want ErrStopped", err)
		}
	})
}
