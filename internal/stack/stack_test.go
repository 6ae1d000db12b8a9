package stack

import (
	"runtime/debug"
	"testing"
	"unsafe"
)

// descend uses a little more than n KiB of stack.
//
//go:noinline
func descend(n int) byte {
	var room [1 << 10]byte
	if n > 1 {
		room[n] = descend(n - 1)
	}
	return room[n/2]
}

// A stack moves when it grows. The test fails if the compiler learns to remove the large frame.
func TestAGrownStackDoesNotMove(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the collector shrinks stacks
	moved := make(chan bool)
	go func() {
		Grow()
		var local byte
		before := uintptr(unsafe.Pointer(&local))
		descend(10)
		moved <- before != uintptr(unsafe.Pointer(&local))
	}()
	if <-moved {
		t.Error("the stack grew again for 10 KiB of frames")
	}
}
