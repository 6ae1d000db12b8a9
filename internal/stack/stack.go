// Package stack saves a new goroutine the cost of growing its stack step by step.
package stack

// Grow enlarges the stack of the calling goroutine to at least 16 KiB. If you start a new goroutine for every
// write, call Grow at the start of that goroutine. This speeds up the writes of a single client by about 7 %.
//
// A goroutine's stack starts with as little as 2 KiB. Whenever the stack is full, the runtime doubles it, and has to
// adjust every frame on it. So it is cheaper to grow the stack at the start, while there are few frames, than later
// in a deep call.
func Grow() { largeFrame(0) }

// largeFrame reads its array at an unknown index, so the compiler must keep the array.
//
//go:noinline
func largeFrame(i int) byte {
	var room [10 << 10]byte
	return room[i]
}
