package clients

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// maxSilence is how long the clients wait for a node before they also ask the next one.
const maxSilence = 3 * time.Second

// repeatedIfLate is for calls that must be refused. If a busy machine delays the refusal, the client sends a second
// attempt, and is right that it cannot know the outcome of both. Such a call says nothing, so it is repeated.
func repeatedIfLate(call func() result) func() result {
	const attempts = 3
	return func() (r result) {
		for range attempts {
			began := time.Now()
			r = call()
			if r.Outcome != unknown || time.Since(began) < maxSilence {
				break
			}
		}
		return r
	}
}

// A client that doubts a refusal without a reason must still fail the tests.
func TestOnlyLateDoubtsAreRepeated(t *testing.T) {
	for _, c := range []struct {
		name   string
		delay  time.Duration
		doubts int // how many calls end with an unknown outcome
		want   string
	}{
		{"one late answer", maxSilence, 1, failed},
		{"one doubt in time", maxSilence - time.Millisecond, 1, unknown},
		{"only late doubts", maxSilence, 100, unknown},
	} {
		check.Bubble(t, func(t *testing.T) {
			calls := 0
			got := repeatedIfLate(func() result {
				calls++
				if calls > c.doubts {
					return result{Outcome: failed}
				}
				time.Sleep(c.delay)
				return result{Outcome: unknown}
			})()

			if got.Outcome != c.want {
				t.Errorf("%s: got %s, want %s", c.name, got.Outcome, c.want)
			}
		})
	}
}
