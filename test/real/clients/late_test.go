package clients

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// maxSilence is how long the clients wait for a node before they also ask the next one.
const maxSilence = 3 * time.Second

// isRightOutcome reports whether a call that took some time may end with the outcome got. If a stall delays a refusal,
// the client sends a second attempt, and is right that it cannot know the outcome of both.
func isRightOutcome(got, want string, took time.Duration) bool {
	return got == want || got == unknown && want == failed && took >= maxSilence
}

// A client that doubts a refusal without a reason must still fail the tests.
func TestOnlyALateRefusalMayBeDoubted(t *testing.T) {
	check.Equal(t, isRightOutcome(unknown, failed, maxSilence), true)

	check.Equal(t, isRightOutcome(unknown, failed, maxSilence-time.Millisecond), false)
	check.Equal(t, isRightOutcome(unknown, ok, maxSilence), false)
	check.Equal(t, isRightOutcome(ok, failed, maxSilence), false)
	check.Equal(t, isRightOutcome(failed, unknown, maxSilence), false)
}
