// Package cores reports how many cores kgs can use. All other packages ask this package instead of the
// runtime, so a test can pretend that the machine has any number of cores.
package cores

import (
	"runtime"
	"sync/atomic"
)

// pretended replaces the number of the machine's cores, unless it is 0.
var pretended atomic.Int64

// OfMachine returns the number of cores on which this process may run.
func OfMachine() int {
	if n := pretended.Load(); n > 0 {
		return int(n)
	}
	return runtime.NumCPU()
}

// Threads returns GOMAXPROCS. That is less than [OfMachine] under a CPU quota, and more in a node on
// a small machine.
func Threads() int { return runtime.GOMAXPROCS(0) }

// Usable returns how many goroutines can compute at the same time.
func Usable() int { return min(Threads(), OfMachine()) }

// Pretend makes the process behave as on a machine with n cores. It is for tests.
func Pretend(n int) (restore func()) {
	before := pretended.Swap(int64(n))
	threads := runtime.GOMAXPROCS(n)

	return func() {
		pretended.Store(before)
		runtime.GOMAXPROCS(threads)
	}
}
