package gctune

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// settings returns the runtime's GOGC and GOMEMLIMIT.
func settings() [2]uint64 {
	samples := []metrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(samples)
	return [2]uint64{samples[0].Value.Uint64(), samples[1].Value.Uint64()}
}

// start runs a tuner in a process with GOGC=77 and a limit of 2 GiB.
func start(t *testing.T) (restore func()) {
	percent, limit := debug.SetGCPercent(77), debug.SetMemoryLimit(2<<30)
	t.Cleanup(func() {
		debug.SetGCPercent(percent)
		debug.SetMemoryLimit(limit)
	})

	runtime.GC() // so that the heap of earlier tests does not count as live
	tuner := Tuner{Room: 64 << 20, MinPercent: 50, Period: time.Millisecond, Limit: func(Usage) int64 { return 1 << 30 }}
	return tuner.Start(t.Context())
}

func TestOnlyASmallHeapMayGrowMoreThanUsual(t *testing.T) {
	tuner := Tuner{Room: 64 << 20, MinPercent: 100}
	for liveMiB, want := range map[int64]int{0: 800, 8: 800, 16: 337, 64: 100, 1000: 100} {
		check.Equal(t, tuner.Percent(Usage{Live: liveMiB << 20}), want)
	}
}

func TestTheSettingsFollowTheHeapUntilTheyAreRestored(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	restore := start(t)
	check.Equal(t, settings(), [2]uint64{maxPercent, 1 << 30})

	live := make([]byte, 128<<20)
	runtime.GC()
	check.AwaitTrue(t, "the percentage falls", func() bool { return settings()[0] == 50 })
	runtime.KeepAlive(live)

	restore()
	check.Equal(t, settings()[0], 100)
}

func TestTheEnvironmentWins(t *testing.T) {
	t.Setenv("GOGC", "77")
	t.Setenv("GOMEMLIMIT", "2GiB")
	restore := start(t)
	restore()
	check.Equal(t, settings(), [2]uint64{77, 2 << 30})
}

func TestStacksCountAsOverhead(t *testing.T) {
	const goroutines, smallestStack = 10_000, 2 << 10
	var waiting sync.WaitGroup
	t.Cleanup(waiting.Wait)
	for range goroutines {
		waiting.Go(func() { <-t.Context().Done() })
	}

	if got := readUsage().Overhead; got < goroutines*smallestStack {
		t.Errorf("the overhead is %d bytes, want at least %d", got, goroutines*smallestStack)
	}
}
