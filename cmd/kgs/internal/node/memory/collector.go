package memory

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/internal/gctune"
)

// Frequent collections slow down requests: for example, with GOGC=200, a leader's throughput for batches of links drops
// by a quarter. But a large heap consists mostly of caches, so the node aims at no more than 256 MiB of garbage between
// two collections. Once the live data exceeds 1 GiB, the garbage may reach a quarter of the live data.
const (
	room       = 256 << 20
	minPercent = 25
	limitStep  = 16 << 20 // setting the limit stops the process for a moment
)

// tunerFor returns the tuner of a node. Its limit exceeds heapBudget if the collector would
// otherwise run all the time, for example because of large batches or many connections.
func tunerFor(heapBudget int64) gctune.Tuner {
	limit := func(u gctune.Usage) int64 {
		// A container has a third more than the budget, and must also hold the program.
		withOverhead := min(nextStep((u.Live+u.Overhead)*8/7), heapBudget*9/8)
		return max(heapBudget, nextStep(u.Live*5/4), withOverhead)
	}
	return gctune.Tuner{Room: room, MinPercent: minPercent, Period: time.Second, Limit: limit}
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
	tunerFor(p.heapBudget(blocksOnHeap)).Start(ctx)
}
