// Package gctune adjusts the garbage collector to the size of the heap.
//
// With Go's default of GOGC=100, a program that allocates a lot beside little live data collects all the time. A fixed
// high GOGC would waste memory once there is much live data. So a small heap runs with GOGC=800, and may grow to nine
// times its live data. As the live data grows, a Tuner lowers GOGC.
package gctune

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const maxPercent = 800

// Tuner says how much garbage a program tolerates. The variables GOGC and GOMEMLIMIT override its settings.
type Tuner struct {
	Room       int64         // the most bytes of garbage between two collections, as far as MinPercent allows
	MinPercent int           // the lowest GOGC
	Period     time.Duration // between two looks at the heap

	// Limit returns the value for GOMEMLIMIT, in bytes. It may be nil.
	Limit func(Usage) int64
}

// Usage is the memory that a collection cannot free, in bytes.
type Usage struct {
	Live int64 // objects
	// Overhead is the stacks, the gaps between objects, and the runtime's own data. It counts against
	// the limit too, and with thousands of connections it takes all the room that was meant for garbage.
	Overhead int64
}

func readUsage() Usage {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(samples)

	u := Usage{Live: int64(samples[0].Value.Uint64()), Overhead: int64(samples[1].Value.Uint64())}
	for _, notOverhead := range samples[2:] {
		u.Overhead -= int64(notOverhead.Value.Uint64())
	}
	return u
}

// Percent returns the value for GOGC. It changes in steps, because setting it stops the process for a moment.
func (t Tuner) Percent(u Usage) int {
	percent := maxPercent
	for percent > t.MinPercent && u.Live*int64(percent)/100 > t.Room {
		percent = max(percent*3/4, t.MinPercent)
	}
	return percent
}

// Start tunes the collector at once, and then in the background until ctx ends. restore ends that too, and sets GOGC
// back to Go's default.
func (t Tuner) Start(ctx context.Context) (restore func()) {
	ownPercent := os.Getenv("GOGC") == ""
	ownLimit := os.Getenv("GOMEMLIMIT") == "" && t.Limit != nil

	var percent int
	var limit int64
	tune := func() {
		u := readUsage()
		if ownPercent && t.Percent(u) != percent {
			percent = t.Percent(u)
			debug.SetGCPercent(percent)
		}
		if ownLimit && t.Limit(u) != limit {
			limit = t.Limit(u)
			debug.SetMemoryLimit(limit)
		}
	}
	tune()

	ctx, cancel := context.WithCancel(ctx)
	var tuning sync.WaitGroup
	tuning.Go(func() {
		for cancelable.Sleep(ctx, t.Period) {
			tune()
		}
	})

	return func() {
		cancel()
		tuning.Wait()
		if ownPercent {
			debug.SetGCPercent(100)
		}
	}
}
