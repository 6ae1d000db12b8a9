package raftlog

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// guardUnderTest counts the callbacks.
type guardUnderTest struct {
	*guardedLog
	inner *logtest.Store

	mu    sync.Mutex
	calls []string
}

func newGuardUnderTest() *guardUnderTest {
	g := &guardUnderTest{inner: &logtest.Store{LogStore: raft.NewInmemStore()}}
	stub := func(s string) {
		g.mu.Lock()
		g.calls = append(g.calls, s)
		g.mu.Unlock()
	}
	g.guardedLog = newGuardedLog(g.inner, Config{
		OnStall:   func(error) { stub("stall") },
		OnRecover: func() { stub("recover") },
		OnDead:    func(error) { stub("dead") },
	}.withDefaults())
	return g
}

func (g *guardUnderTest) heard() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return fmt.Sprint(g.calls)
}

func TestGuardStalledAppend(t *testing.T) {
	for name, hang := range map[string]logtest.Fault{"before": {Before: 20 * time.Second}, "after": {After: 20 * time.Second}} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				g := newGuardUnderTest()
				if err := g.StoreLogs(logtest.Batch(1, 3, 1)); err != nil {
					t.Fatal(err)
				}
				g.inner.Plan(hang)
				start := time.Now()
				if err := g.StoreLogs(logtest.Batch(4, 6, 1)); !errors.Is(err, ErrStalled) ||
					time.Since(start) != 5*time.Second {
					t.Fatalf("got %v, %v; want %v and ErrStalled",
						err, time.Since(start), 5*time.Second)
				}
				if err := errors.Join(g.StoreLog(logtest.Entry(4, 2, "")), g.DeleteRange(1, 2), g.DeleteRange(3, 3)); err == nil || time.Since(start) != 5*time.Second {
					t.Fatalf("got %v, %v; want %v and an error",
						err, time.Since(start), 5*time.Second)
				}
				if got := logtest.Contents(t, g); got != "1@1 2@1 3@1 " {
					t.Fatalf(`while it hangs: got %q, want "1@1 2@1 3@1 "`, got)
				}
				check.Equal(t, g.heard(), "[stall]")
				<-time.After(16 * time.Second)
				if got := logtest.Contents(t, g.inner); got != "1@1 2@1 3@1 " || g.heard() != "[stall recover]" {
					t.Fatalf(`after it: got %q, %q; want "1@1 2@1 3@1 " and "[stall recover]"`,
						got, g.heard())
				}
				if err := g.StoreLog(logtest.Entry(4, 2, "")); err != nil {
					t.Fatal(err)
				}
				<-time.After(2 * time.Minute) // no late OnDead
				if got := logtest.Contents(t, g.inner); got != "1@1 2@1 3@1 4@2 " || g.heard() != "[stall recover]" {
					t.Fatalf(`got %q, %q; want "1@1 2@1 3@1 4@2 " and "[stall recover]"`,
						got, g.heard())
				}
			})
		})
	}
}

// If a follower deletes a conflicting suffix and cannot store its replacement, the log keeps
// the suffix, because raft still believes in it.
func TestGuardFailedReplacementOfASuffix(t *testing.T) {
	faults := map[string][]logtest.Fault{
		"delete hangs":          {{Before: 20 * time.Second}},
		"delete done and hangs": {{After: 20 * time.Second}},
		"delete fails":          {{Lost: true}},
		"store hangs":           {{}, {Before: 20 * time.Second}},
		"store done and hangs":  {{}, {After: 20 * time.Second}},
		"store fails":           {{}, {Lost: true}},
		"store fails, with effect, so does the rollback": {{}, {Fails: true}, {Lost: true}, {Lost: true}, {}, {Lost: true}},
	}
	for name, plan := range faults {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				g := newGuardUnderTest()
				if err := g.StoreLogs(logtest.Batch(1, 9, 1)); err != nil {
					t.Fatal(err)
				}
				g.inner.Plan(plan...)
				if err := g.DeleteRange(4, 9); err != nil {
					t.Fatal(err)
				}
				if got := logtest.Contents(t, g); got != "1@1 2@1 3@1 " {
					t.Fatalf(`deleted, and still seen: got %q; want "1@1 2@1 3@1 "`, got)
				}
				if err := g.StoreLogs(logtest.Batch(4, 5, 2)); err == nil {
					t.Fatal("no error")
				}
				const old = "1@1 2@1 3@1 4@1 5@1 6@1 7@1 8@1 9@1 "
				if got := logtest.Contents(t, g); got != old {
					t.Fatalf("not what raft believes in: got %q, want %q", got, old)
				}
				<-time.After(30 * time.Second)
				if got := logtest.Contents(t, g.inner); got != old || logtest.Contents(t, g) != old {
					t.Fatal("not put back:", got)
				}
				if err := errors.Join(g.DeleteRange(4, 9), g.StoreLogs(logtest.Batch(4, 5, 2))); err != nil {
					t.Fatal(err)
				}
				if got := logtest.Contents(t, g.inner); got != "1@1 2@1 3@1 4@2 5@2 " ||
					logtest.Contents(t, g) != got ||
					g.heard() != "[stall recover]" {
					t.Fatalf("the inner log is %q after %s; want entries 1 to 5 in both logs, after [stall recover]",
						got, g.heard())
				}
			})
		})
	}
}

// A compaction hangs between raft's deletion of a suffix and the store.
func TestGuardReplacementThatNeverBegins(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g := newGuardUnderTest()
		if err := errors.Join(g.StoreLogs(logtest.Batch(1, 9, 1)), g.DeleteRange(7, 9)); err != nil {
			t.Fatal(err)
		}
		g.inner.Plan(logtest.Fault{Before: 20 * time.Second})
		compacted := make(chan error)
		go func() { compacted <- g.DeleteRange(1, 2) }()
		synctest.Wait()
		<-time.After(time.Second)
		check.ErrorIs(t, g.StoreLog(logtest.Entry(7, 2, "")), ErrStalled)
		check.ErrorIs(t, <-compacted, ErrStalled)
		<-time.After(20 * time.Second)
		const old = "3@1 4@1 5@1 6@1 7@1 8@1 9@1 "
		if got := logtest.Contents(t, g); got != old {
			t.Fatalf("not what raft believes in: got %q, want %q", got, old)
		}
		if err := errors.Join(g.DeleteRange(7, 9), g.StoreLog(logtest.Entry(7, 2, ""))); err != nil {
			t.Fatal(err)
		}
		check.Equal(t, logtest.Contents(t, g.inner), "3@1 4@1 5@1 6@1 7@2 ")
	})
}

func TestGuardSuffixTooLargeToKeep(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g := newGuardUnderTest()
		huge := logtest.Batch(1, 4, 1)
		for _, e := range huge {
			e.Data = make([]byte, maxUndo/3)
		}
		if err := errors.Join(g.StoreLogs(huge), g.DeleteRange(1, 4), g.StoreLog(logtest.Entry(1, 2, ""))); err != nil {
			t.Fatal("no fault, but", err)
		}
		if err := errors.Join(g.StoreLogs(huge), g.DeleteRange(1, 4)); err != nil {
			t.Fatal(err)
		}

		g.inner.Plan(logtest.Fault{}, logtest.Fault{Lost: true})
		if err := g.StoreLog(logtest.Entry(1, 2, "")); err == nil || g.heard() != "[dead stall]" {
			t.Fatalf(`got %v, %q; want an error and "[dead stall]"`, err, g.heard())
		}
		check.ErrorIs(t, g.StoreLog(logtest.Entry(1, 2, "")), errSuffixLost)
	})
}

func TestGuardDead(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g := newGuardUnderTest()
		gate := make(chan struct{})
		g.inner.Plan(logtest.Fault{Gate: gate})
		start := time.Now()
		g.StoreLogs(logtest.Batch(1, 3, 1))
		<-time.After(time.Minute - time.Since(start) - time.Nanosecond)
		if g.heard() != "[stall]" {
			t.Fatalf(`too early: got %q, want "[stall]"`, g.heard())
		}
		<-time.After(2 * time.Nanosecond)
		check.Equal(t, g.heard(), "[stall dead]")
		if err := g.close(func() error {
			t.Error("closed under a write")
			return nil
		}); !errors.Is(err, ErrStalled) {
			t.Fatalf("got %v, want ErrStalled", err)
		}
		close(gate)
	})
}

func TestGuardStableStallIsHeardOf(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g := newGuardUnderTest()
		stable := &guardedStable{slowStable{raft.NewInmemStore()}, g.watch, g.cfg.Disk}
		if err, want := stable.SetUint64([]byte("k"), 1), "[stall recover]"; err != nil || g.heard() != want {
			t.Fatalf("got %v, %q; want %q and no error", err, g.heard(), want)
		}
		want := "[stall recover stall recover]"
		if err := stable.Set([]byte("k"), nil); err != nil || g.heard() != want {
			t.Fatalf("got %v, %q; want %q and no error", err, g.heard(), want)
		}
	})
}

// Raft would panic if its term cannot be stored. Instead, its main goroutine exits, and the
// node reports why. Before raft runs, the caller gets the error.
func TestStableThatFailsEndsTheNode(t *testing.T) {
	g := newGuardUnderTest()
	runs := true
	g.watch.cfg.RaftRuns = func() bool { return runs }
	stable := &guardedStable{failingStable{raft.NewInmemStore()}, g.watch, g.cfg.Disk}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		t.Error("returned", stable.SetUint64([]byte("term"), 7))
	}()
	<-ended
	if g.heard() != "[dead]" {
		t.Errorf(`heard %q, want "[dead]"`, g.heard())
	}
	runs = false
	check.ErrorIs(t, stable.Set([]byte("vote"), nil), syscall.EIO)
}

type failingStable struct{ raft.StableStore }

func (failingStable) Set(k, v []byte) error              { return syscall.EIO }
func (failingStable) SetUint64(k []byte, v uint64) error { return syscall.EIO }

type slowStable struct{ raft.StableStore }

func (s slowStable) Set(k, v []byte) error {
	<-time.After(10 * time.Second)
	return s.StableStore.Set(k, v)
}

func (s slowStable) SetUint64(k []byte, v uint64) error {
	<-time.After(10 * time.Second)
	return s.StableStore.SetUint64(k, v)
}

// Appends run between the chunks of a compaction.
func TestGuardCompactionDoesNotHoldUpAppends(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g := newGuardUnderTest()
		if err := g.StoreLogs(logtest.Batch(1, 10_500, 1)); err != nil {
			t.Fatal(err)
		}
		g.inner.Always(&logtest.Fault{Before: 4 * time.Second}) // for each chunk
		compacted := make(chan error)
		go func() { compacted <- g.DeleteRange(1, 10_000) }()
		synctest.Wait()
		start := time.Now()
		g.inner.Always(&logtest.Fault{Before: 500 * time.Millisecond})
		if err := g.StoreLog(logtest.Entry(10_501, 1, "")); err != nil || time.Since(start) >= 5*time.Second {
			t.Fatalf("got %v, %v; want less than %v and no error",
				err, time.Since(start), 5*time.Second)
		}
		if err := <-compacted; err != nil {
			t.Fatal(err)
		}
		first, _ := g.FirstIndex()
		last, _ := g.LastIndex()
		if first != 10_001 || last != 10_501 || g.inner.Widest != deleteChunk || deleteChunk > 1000 {
			t.Fatalf("got %d, %d, %d; want first = 10_001, last = 10_501, g.inner.Widest = %v and deleteChunk <= 1000",
				first, last, g.inner.Widest, deleteChunk)
		}
	})
}

// Raft keeps uncommitted log entries when it installs a snapshot. kgs deletes them.
//
// A received snapshot truncates the log, whose entries may never have been committed. They do
// not reappear, even if storing the first entries after the snapshot fails.
func TestGuardForgetsWhatASnapshotReplaced(t *testing.T) {
	for _, plan := range [][]logtest.Fault{nil, {{Lost: true}}, {{Fails: true}}, {{}, {Lost: true}}, {{Before: 20 * time.Second}}, {{}, {After: 20 * time.Second}}} {
		for _, end := range []uint64{5, 9} { // the log reaches the end of the snapshot, or does not
			check.Bubble(t, func(t *testing.T) {
				g := newGuardUnderTest()
				if err := errors.Join(g.StoreLogs(logtest.Batch(1, 5, 1)), Truncate(g, Position{end, 2})); err != nil {
					t.Fatal(err)
				}
				g.inner.Plan(plan...)
				if err := g.StoreLogs(logtest.Batch(end+1, end+1, 2)); (err != nil) != (plan != nil) {
					t.Fatalf("StoreLogs = %v, want an error: %t", err, plan != nil)
				}
				if got := logtest.Contents(t, g); plan != nil && got != "" {
					t.Errorf(`%+v: %s is back, want ""`, plan, got)
				}
				<-time.After(30 * time.Second)
				want := fmt.Sprintf("%d@2 %d@2 ", end+1, end+2)
				if err := g.StoreLogs(logtest.Batch(end+1, end+2, 2)); err != nil ||
					logtest.Contents(t, g) != want ||
					logtest.Contents(t, g.inner) != want {
					t.Errorf("%+v: %v, the log is %s, %s; want %s, %s and no error",
						plan, err, logtest.Contents(t, g), logtest.Contents(t, g.inner), want, want)
				}
			})
		}
	}
}

// The entries do not reappear either if the next ones are rejected because of a full disk.
func TestGuardForgetsWhatASnapshotReplacedOnAFullDisk(t *testing.T) {
	g := newGuardUnderTest()
	g.onDisk(t)
	if err := errors.Join(g.StoreLogs(logtest.Batch(1, 5, 1)), Truncate(g, Position{5, 2})); err != nil {
		t.Fatal(err)
	}
	g.cfg.Disk.NoteFull()
	if err := g.StoreLogs(logtest.Batch(6, 6, 2)); !errors.Is(err, disk.ErrFull) || logtest.Contents(t, g) != "" {
		t.Errorf(`%v, and %s is back; want ErrFull and ""`, err, logtest.Contents(t, g))
	}
}

// Regardless of hangs and failures, the log always shows exactly what raft was told.
func TestGuardAgainstModel(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	for seed := range uint64(300) {
		check.Bubble(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 7))
			g := newGuardUnderTest()
			var model []*raft.Log // what raft was told
			compare := func(when string) {
				same := func(got raft.Log, told *raft.Log) bool {
					return got.Index == told.Index && got.Term == told.Term
				}
				if !slices.EqualFunc(logtest.Entries(t, g), model, same) {
					told := raft.NewInmemStore()
					told.StoreLogs(model)
					t.Fatalf("seed %d, %s: shows %s, raft was told %s", seed, when, logtest.Contents(t, g), logtest.Contents(t, told))
				}
			}
			next, term := uint64(1), uint64(1)
			for range 60 {
				if rng.IntN(3) == 0 {
					g.inner.Plan(randomFaults(rng)...)
				}
				switch n := len(model); {
				case n > 2 && rng.IntN(4) == 0: // a follower with a conflict
					cut := rng.IntN(n)
					term++
					at := model[cut].Index
					logs := logtest.Batch(at, at+uint64(rng.IntN(5)), term)
					if g.DeleteRange(at, model[n-1].Index) == nil && g.StoreLogs(logs) == nil {
						model = append(model[:cut:cut], logs...)
					}
				case n > 5 && rng.IntN(5) == 0: // a compaction
					cut := 1 + rng.IntN(n-2)
					if g.DeleteRange(model[0].Index, model[cut-1].Index) == nil {
						model = model[cut:]
					} else { // may have taken effect
						<-time.After(2 * time.Minute)
						if first, _ := g.FirstIndex(); first == model[cut].Index {
							model = model[cut:]
						}
					}
				default:
					if n > 0 {
						next = model[n-1].Index + 1
					}
					logs := logtest.Batch(next, next+uint64(rng.IntN(5)), term)
					if g.StoreLogs(logs) == nil {
						model = append(model[:n:n], logs...)
					}
				}
				compare("at once")
				logtest.Hang(time.Duration(rng.IntN(8)) * time.Second)
				compare("later")
			}
			g.inner.Plan()
			<-time.After(5 * time.Minute)
			if n := len(model); n > 0 {
				next = model[n-1].Index + 1
			}
			if err := g.StoreLog(logtest.Entry(next, term, "")); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			g.inner.LogStore.DeleteRange(next, next)
			for i, e := range model {
				var got raft.Log
				if err := g.inner.GetLog(e.Index, &got); err != nil || got.Term != e.Term {
					t.Fatalf("seed %d: entry %d of %d: got %v %v; want Term = %d and no error",
						seed, i, len(model), got, err, e.Term)
				}
			}
		})
	}
}

func randomFaults(rng *rand.Rand) (faults []logtest.Fault) {
	for range 1 + rng.IntN(6) {
		var f logtest.Fault
		switch rng.IntN(5) {
		case 0:
			f.Before = time.Duration(rng.IntN(30)) * time.Second
		case 1:
			f.After = time.Duration(rng.IntN(30)) * time.Second
		case 2:
			f.Lost = true
		case 3:
			f.Fails = true
		}
		faults = append(faults, f)
	}
	return faults
}
