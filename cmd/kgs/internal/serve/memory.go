package serve

import (
	"context"
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// Frequent garbage collection slows down requests: with GOGC=200, a leader creates a quarter fewer links in
// batches. While a node has few links, its heap is small and may grow to nine times the live data. The
// store's cache and memtables are also on the heap. When they are full, the collector limits the process to
// memoryTarget instead.
const (
	gcPercent    = 800
	memoryTarget = 256 << 20 // memory of the Go runtime in bytes: heap, stacks, free memory
	memoryTick   = time.Second

	defaultCacheMiB = 64
	maxCacheMiB     = 1 << 20
)

func checkCache(mib int) error {
	if mib < defaultCacheMiB || mib > maxCacheMiB {
		return fmt.Errorf("--cache-mib %d: want %d to %d", mib, defaultCacheMiB, maxCacheMiB)
	}
	return nil
}

// memoryFor returns the memory target with a block cache of this size. A larger cache counts twice, because the
// collector needs room for the blocks that it drops.
func memoryFor(cacheMiB int) int64 { return memoryTarget + 2*int64(cacheMiB-defaultCacheMiB)<<20 }

// tuneMemory configures the garbage collector until ctx ends, unless GOGC or GOMEMLIMIT is set.
func tuneMemory(ctx context.Context, target int64) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	debug.SetGCPercent(gcPercent)
	debug.SetMemoryLimit(target)
	go func() {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		set := target
		tick := time.NewTicker(memoryTick)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
			metrics.Read(live)
			if limit := max(target, memoryLimit(int64(live[0].Value.Uint64()))); limit != set {
				set = limit
				debug.SetMemoryLimit(limit)
			}
		}
	}()
}

// memoryLimit returns a limit above memoryTarget if so much memory is live that the collector would run all
// the time, for example because of large batches or many connections. It changes in steps, because setting it
// stops the process for a moment.
func memoryLimit(live int64) int64 {
	const step = memoryTarget / 4
	return max(memoryTarget, (live*5/4/step+1)*step)
}
