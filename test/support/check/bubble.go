package check

import (
	"fmt"
	"os"
	"runtime"
	"runtime/metrics"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// In virtual time, a wait without a deadline never ends: heartbeats keep the clock running, so synctest sees no
// deadlock. And while a goroutine waits for a lock, the clock stands still. A watchdog outside the bubbles catches both.

// Bubble runs f in virtual time like synctest.Test, and watches it like Watch.
func Bubble(t *testing.T, f func(*testing.T)) {
	t.Helper()
	unwatch := func() {}
	defer func() { unwatch() }() // later than the cleanups, because the bubble waits for all its goroutines
	synctest.Test(t, func(t *testing.T) {
		unwatch = startWatch(t)
		f(t)
	})
}

// Watch ends the test binary if t does not end within 45 s of real time, or within KGS_TEST_LIMIT. It prints the
// test's name and what its goroutines wait for. Time spent waiting for a CPU does not count, so a busy machine
// fails no test. Call Watch on the test's goroutine, inside a bubble or not.
func Watch(t *testing.T) {
	if _, known := watched.Load(t); !known {
		t.Cleanup(startWatch(t))
	}
}

func startWatch(t *testing.T) (stop func()) {
	stack := make([]byte, 64)
	goroutine, _, _ := strings.Cut(string(stack[:runtime.Stack(stack, false)]), "[")
	watched.Store(t, &watch{goroutine: goroutine})
	return func() { watched.Delete(t) }
}

// Allow is for a test in a Bubble that has much work. For the next d of virtual time, its limit begins anew with each
// virtual second.
func Allow(t *testing.T, d time.Duration) {
	if w, ok := watched.Load(t); ok && d > 0 {
		w.(*watch).spent.Store(0)
		time.AfterFunc(time.Second, func() { Allow(t, d-time.Second) })
	}
}

// watched holds a *watch for each running *testing.T.
var watched sync.Map

type watch struct {
	goroutine string       // as its stack begins
	spent     atomic.Int64 // nanoseconds
}

const watchEach = 500 * time.Millisecond

// The watchdog starts here because a timer that is set inside a bubble runs in virtual time.
func init() {
	limit := 45 * time.Second * slowdown
	if text := os.Getenv("KGS_TEST_LIMIT"); text != "" {
		var err error
		if limit, err = time.ParseDuration(text); err != nil {
			panic(fmt.Sprint("KGS_TEST_LIMIT: ", err))
		}
	}
	patrol(limit)
}

// patrol charges the running tests after each interval. It uses timers, because a goroutine would count as a leak.
func patrol(limit time.Duration) {
	before := cpuTime()
	time.AfterFunc(watchEach, func() {
		running := map[*testing.T]*watch{}
		for t, w := range watched.Range {
			running[t.(*testing.T)] = w.(*watch)
		}
		used, idle := cpuTime()-before, isIdle()
		for t, w := range running {
			if w.spent.Add(int64(charge(used, idle, len(running)))) > int64(limit) {
				panic(fmt.Sprintf("%s is stuck: it has not ended within %s (KGS_TEST_LIMIT)\n\n%s", t.Name(), limit, w.stacks()))
			}
		}
		patrol(limit)
	})
}

// charge returns how much of an interval counts for each test: its share of the CPU time, or all of the
// interval if the process has nothing to do.
func charge(used time.Duration, idle bool, tests int) time.Duration {
	if idle && used < watchEach/10 {
		return watchEach
	}
	return min(used/time.Duration(tests), watchEach)
}

// isIdle reports whether only the caller wants a CPU.
func isIdle() bool {
	counts := []metrics.Sample{{Name: "/sched/goroutines/running:goroutines"}, {Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(counts)
	return counts[0].Value.Uint64()+counts[1].Value.Uint64() <= 1
}

// stacks returns the stack of the test's goroutine, and then all others.
func (w *watch) stacks() string {
	all := make([]byte, 16<<20)
	before, rest, runs := strings.Cut(string(all[:runtime.Stack(all, true)]), "\n\n"+w.goroutine)
	if !runs {
		return "It has returned, and waits for one of these goroutines:\n\n" + before
	}
	own, after, _ := strings.Cut(rest, "\n\n")
	return fmt.Sprintf("It waits here:\n\n%s%s\n\nThe other goroutines:\n\n%s\n\n%s", w.goroutine, own, before, after)
}
