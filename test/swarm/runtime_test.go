package swarm

import (
	"runtime/debug"
	"testing"
)

// tuneRuntime saves about a fifth of the CPU time, until the test ends.
func tuneRuntime(t *testing.T) {
	// Nodes allocate much and keep little. A still larger heap would be slower, because it misses the caches.
	before := debug.SetGCPercent(400)
	t.Cleanup(func() { debug.SetGCPercent(before) })

	// Each handshake runs on a new goroutine, whose stack grows four times while it reads the state. Go starts
	// goroutines with the average stack, so one huge stack prevents that.
	go waitOnDeepStack(48, t.Context().Done())
}

// waitOnDeepStack waits for done with 64 KiB of stack for each level.
//
//go:noinline
func waitOnDeepStack(levels int, done <-chan struct{}) byte {
	var frame [64 << 10]byte
	if levels == 0 {
		<-done
		return 0
	}

	frame[levels] = waitOnDeepStack(levels-1, done)
	return frame[levels/2]
}
