package importer

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// An import allocates much, and usually keeps only a few MiB. Go's default lets the heap grow by as much as is live,
// so the garbage collector would run after every few batches. A fixed higher percentage would instead multiply the
// memory of an import that remembers millions of rows. So the percentage follows the live heap.
const (
	garbageRoom    = 64 << 20 // bytes of garbage between two collections
	defaultPercent = 100
	maxPercent     = 800
	tunePeriod     = 100 * time.Millisecond
)

// percentFor returns the GOGC that leaves garbageRoom beside the live bytes, but never less than Go's default.
func percentFor(live uint64) int {
	return int(min(max(100*garbageRoom/max(live, 1), defaultPercent), maxPercent))
}

// relaxCollector lets the garbage collector run less often, until the caller calls restore. GOGC overrides it.
func relaxCollector(ctx context.Context) (restore func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}

	ctx, cancel := context.WithCancel(ctx)
	var tuning sync.WaitGroup
	tuning.Go(func() {
		defer debug.SetGCPercent(defaultPercent)

		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		for cancelable.Sleep(ctx, tunePeriod) {
			metrics.Read(live)
			debug.SetGCPercent(percentFor(live[0].Value.Uint64()))
		}
	})

	return func() {
		cancel()
		tuning.Wait()
	}
}
