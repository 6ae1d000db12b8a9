// Package check compares values, waits for conditions, ends stuck tests and finds leaked
// goroutines. It imports nothing of kgs, so every test can use it.
package check

import (
	"testing"

	"go.uber.org/goleak"
)

// Leaks fails the test if goroutines that it started still run after its cleanup.
func Leaks(t testing.TB) {
	ignore := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, ignore) })
}
