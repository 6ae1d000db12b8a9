package check

import (
	"fmt"
	"testing"
	"time"
)

const (
	// Patience is how long Await waits. It is much longer than a healthy cluster needs, because
	// the machine may be busy, and because a leader refuses a transfer for 16 s after one that failed.
	Patience = 45 * time.Second
	pollEach = 5 * time.Millisecond
)

// Until polls a condition for up to limit. If it does not become true, the test fails with the last state.
func Until(tb testing.TB, limit time.Duration, condition func() (done bool, state string)) {
	tb.Helper()
	deadline := time.NewTimer(limit)
	defer deadline.Stop()
	tick := time.NewTicker(pollEach)
	defer tick.Stop()
	for {
		done, state := condition()
		if done {
			return
		}
		select {
		case <-tick.C:
		case <-deadline.C:
			tb.Fatalf("not within %s: %s", limit, state)
		}
	}
}

// Await is Until with the limit Patience, for an attempt that must succeed in the end.
func Await(tb testing.TB, what string, attempt func() error) {
	tb.Helper()
	Until(tb, Patience, func() (bool, string) {
		err := attempt()
		return err == nil, fmt.Sprintf("%s: %v", what, err)
	})
}

// AwaitTrue is Await for a condition that has no error to report.
func AwaitTrue(tb testing.TB, what string, condition func() bool) {
	tb.Helper()
	Until(tb, Patience, func() (bool, string) { return condition(), what })
}
