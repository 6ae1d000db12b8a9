package proc

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	shortestPause = 5 * time.Millisecond
	longestPause  = 200 * time.Millisecond
)

// Until is check.Until for a condition that sends a request or runs a program. Each attempt takes CPU time from the
// processes that the test waits for, so the pauses grow with the wait.
func Until(tb testing.TB, limit time.Duration, condition func() (done bool, state string)) {
	tb.Helper()
	began := time.Now()
	check.Until(tb, limit, func() (bool, string) {
		done, state := condition()
		if !done {
			Pause(began)
		}
		return done, state
	})
}

// Pause sleeps between two attempts of a wait. It makes the wait about a twentieth longer at most.
func Pause(began time.Time) { time.Sleep(min(shortestPause+time.Since(began)/20, longestPause)) }
