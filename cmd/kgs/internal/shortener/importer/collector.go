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

// These constants tune the garbage collector during an import. An import allocates a lot, but usually has only a few
// MiB of live data. With the default GOGC=100, the collector would run after every few batches. A fixed high GOGC would
// waste memory in the opposite case, an import that remembers millions of rows. So the importer uses a high GOGC while
// there is little live data, and lowers GOGC as the live data grows.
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
