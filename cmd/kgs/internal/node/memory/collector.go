package memory

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/interrupt"
)

// Frequent garbage collection slows down requests: with GOGC=200, a leader creates a quarter
// fewer links in batches. So a small heap may grow to nine times the live data. A large one
// consists of caches, and gets a fixed amount of room instead.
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

// tuningFor returns the settings for a heap with so many live bytes. The limit exceeds
// heapBudget if the collector would otherwise run all the time, for example because of large
// batches or many connections.
func tuningFor(heapBudget, live int64) tuning {
	percent := maxPercent
	for percent > minPercent && live*int64(percent)/100 > room {
		percent = max(percent*3/4, minPercent)
	}
	return tuning{percent, max(heapBudget, (live*5/4/limitStep+1)*limitStep)}
}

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
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	var set tuning
	tune := func() {
		metrics.Read(live)
		want := tuningFor(p.heapBudget(blocksOnHeap), int64(live[0].Value.Uint64()))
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
		for interrupt.Sleep(ctx, tunePeriod) {
			tune()
		}
	}()
}
