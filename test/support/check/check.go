// Package check compares values, waits for conditions, ends stuck tests and finds leaked
// goroutines. It imports nothing of kgs, so every test can use it.
//
// Equal, NotEqual, DeepEqual, Contains, NoError, Error and ErrorIs print what the test got and what it wanted.
// They also end the test, so other goroutines must not call them. For maps, slices and structs, DeepEqual
// prints only the differences, and Diff returns the differences for a message of your own.
//
// A test enters virtual time with Bubble. If such a test has not finished after 45 s of real time, its package
// fails with the test's name and stack. To use a debugger, raise that limit with KGS_TEST_LIMIT=1h.
//
// If a result depends on the number of cores, set that number with SetCores. KGS_TEST_CORES=16 runs any test
// as on sixteen cores.
//
// A test that imports this package ignores your KGS_, AWS_ and OTEL_ variables, except for the variables that
// control tests, which environment.go lists.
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
