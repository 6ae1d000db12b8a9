package await

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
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
			t.Fatalf("group %q, want %q", g.group, want)
		}
		return g.done
	default:
		t.Fatalf("no group, want %q", want)
		return nil
	}
}

func none(t *testing.T, groups chan sentBatch) {
	t.Helper()
	synctest.Wait()
	select {
	case g := <-groups:
		t.Fatalf("group %q, want none", g.group)
	default:
	}
}

func TestBatcherSendsALoneItemAtOnceAndGroupsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, groups, _ := startBatcher(t, roomy)
		start := time.Now()
		addAll(t, g, "a")
		done := next(t, groups, "a")
		addAll(t, g, "b", "c", "d")
		none(t, groups) // a is under way
		done()
		done = next(t, groups, "b", "c", "d")
		done()
		none(t, groups)
		if time.Since(start) != 0 {
			t.Errorf("it waited %s for a timer", time.Since(start))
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
			synctest.Test(t, func(t *testing.T) {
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

// While others are in flight, a batch is sent when it is as large as all of them: because it has
// grown, because others have ended, or because it is full.
func TestBatcherKeepsGroupsEven(t *testing.T) {
	for name, c := range map[string]struct {
		underWay, more []string
		groups         [][]string // of more, while what is under way stays so
		left           []string   // goes when all has ended
	}{
		"one and one":    {[]string{"a"}, []string{"b"}, [][]string{{"b"}}, nil},
		"one and three":  {[]string{"a"}, []string{"b", "c", "d"}, [][]string{{"b"}, {"c", "d"}}, nil},
		"one and two":    {[]string{"a"}, []string{"b", "c"}, [][]string{{"b"}}, []string{"c"}},
		"full":           {[]string{"a"}, []string{"b", "c", "d", "e", "f", "g"}, [][]string{{"b"}, {"c", "d"}, {"e", "f", "g"}}, nil},
		"too many bytes": {[]string{"a"}, []string{"b", "c", "123456789"}, [][]string{{"b"}, {"c"}}, []string{"123456789"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := Limits{Queued: 100, InFlight: 10, Count: 3, Bytes: 9, Even: true}
				g, groups, _ := startBatcher(t, config)
				addAll(t, g, c.underWay...)
				ends := []func(){next(t, groups, c.underWay...)}
				wanted := c.groups
				for _, item := range c.more {
					addAll(t, g, item)
					if synctest.Wait(); len(groups) > 0 && len(wanted) > 0 {
						ends = append(ends, next(t, groups, wanted[0]...))
						wanted = wanted[1:]
					}
				}
				if len(wanted) > 0 {
					t.Fatalf("%q did not leave", wanted)
				}
				none(t, groups)
				for _, end := range ends {
					end()
				}
				if c.left != nil {
					next(t, groups, c.left...)()
				}
				none(t, groups)
			})
		})
	}
}

// A waiting batch is sent as soon as the batches in flight are no larger together.
func TestBatcherLeavesAsOthersEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := roomy
		c.InFlight, c.Even = 10, true
		g, groups, stop := startBatcher(t, c)
		addAll(t, g, "a")
		first := next(t, groups, "a")
		addAll(t, g, "b")
		second := next(t, groups, "b")
		addAll(t, g, "c")
		none(t, groups)
		first()
		third := next(t, groups, "c")
		addAll(t, g, "d")
		none(t, groups)
		stop() // nobody is left behind
		fourth := next(t, groups, "d")
		for _, end := range []func(){second, third, fourth} {
			end()
		}
	})
}

func TestBatcherHasSomeGroupsUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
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
	synctest.Test(t, func(t *testing.T) {
		c := roomy
		c.Queued = 2
		g, groups, stop := startBatcher(t, c)
		addAll(t, g, "a")
		done := next(t, groups, "a")
		addAll(t, g, "b", "c")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := g.Add(ctx, "d"); !errors.Is(err, failure.ErrBusy) {
			t.Errorf("a full queue: %v", err)
		}
		waiting := make(chan error, 1)
		go func() { waiting <- g.Add(t.Context(), "e") }()
		synctest.Wait()
		done()
		next(t, groups, "b", "c", "e")
		if err := <-waiting; err != nil {
			t.Errorf("there is room again: %v", err)
		}
		addAll(t, g, "f", "h")
		go func() { waiting <- g.Add(t.Context(), "g") }()
		synctest.Wait()
		stop()
		if err := <-waiting; !errors.Is(err, failure.ErrStopped) {
			t.Errorf("at the end: %v", err)
		}
	})
}
