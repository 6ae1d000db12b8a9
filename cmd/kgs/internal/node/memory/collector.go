package memory

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// These constants tune the garbage collector. Frequent collections slow down requests: for example, with GOGC=200, a
// leader's throughput for batches of links drops by a quarter. So a small heap runs with GOGC=800, and may grow to nine
// times its live data.
//
// For a large heap, which consists mostly of caches, GOGC=800 would waste memory. So the node lowers GOGC as the heap
// grows, and aims at no more than 256 MiB of garbage between two collections. But GOGC never falls below 25. So once
// the live data exceeds 1 GiB, the garbage may reach a quarter of the live data.
const (
	maxPercent = 800
	minPercent = 25
	room       = 256 << 20 // bytes of garbage between two collections
	limitStep  = 16 << 20
	tunePeriod = time.Second
)

// tuning are the collector's settings. They change in steps, because setting one stops the
// process for a moment.
type tuning struct {
	percent int   // as GOGC
	limit   int64 // as GOMEMLIMIT
}

// usage is the memory that a collection cannot free, in bytes.
type usage struct {
	live int64 // objects
	// overhead is the stacks, the gaps between objects, and the runtime's own data. It counts against
	// the limit too, and with thousands of connections it takes all the room that was meant for garbage.
	overhead int64
}

func readUsage() usage {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)

	u := usage{live: int64(samples[0].Value.Uint64()), overhead: int64(samples[1].Value.Uint64())}
	for _, notOverhead := range samples[2:] {
		u.overhead -= int64(notOverhead.Value.Uint64())
	}
	return u
}

// tuningFor returns the settings for a usage. The limit exceeds heapBudget if the collector would
// otherwise run all the time, for example because of large batches or many connections.
func tuningFor(heapBudget int64, u usage) tuning {
	percent := maxPercent
	for percent > minPercent && u.live*int64(percent)/100 > room {
		percent = max(percent*3/4, minPercent)
	}

	// A container has a third more than the budget, and must also hold the program.
	withOverhead := min(nextStep((u.live+u.overhead)*8/7), heapBudget*9/8)
	return tuning{percent, max(heapBudget, nextStep(u.live*5/4), withOverhead)}
}

func nextStep(bytes int64) int64 { return (bytes/limitStep + 1) * limitStep }

// heapBudget returns the bytes that the Go runtime may use.
func (p Plan) heapBudget(blocksOnHeap bool) int64 {
	if blocksOnHeap {
		return int64(p.Total) << 20
	}
	const memtable = 16 // the store allocates it like blocks
	return int64(p.Total-p.Blocks-memtable) << 20
}

// Enforce adjusts the garbage collector to the plan until ctx ends. GOGC and GOMEMLIMIT
// override its settings.
func (p Plan) Enforce(ctx context.Context) {
	ownPercent, ownLimit := os.Getenv("GOGC") == "", os.Getenv("GOMEMLIMIT") == ""
	var set tuning
	tune := func() {
		want := tuningFor(p.heapBudget(blocksOnHeap), readUsage())
		if ownPercent && want.percent != set.percent {
			debug.SetGCPercent(want.percent)
		}
		if ownLimit && want.limit != set.limit {
			debug.SetMemoryLimit(want.limit)
		}
		set = want
	}

	tune()
	go func() {
		for cancelable.Sleep(ctx, tunePeriod) {
			tune()
		}
	}()
}
