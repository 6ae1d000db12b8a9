package forward

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A take that waited for the RPC before it would take up to twice as long to a leader in another zone.
func TestOnlyALeaderThatHasAnsweredQuicklyIsNear(t *testing.T) {
	var roundTrips pace.RoundTrips
	leader := &remoteLeader{id: "n1", router: &Router{cfg: Config{RoundTrips: &roundTrips}}}
	check.Equal(t, leader.isNear(), false)

	roundTrips.Observe("n1", time.Millisecond)
	check.Equal(t, leader.isNear(), false)

	roundTrips.Observe("n1", 100*time.Microsecond)
	check.Equal(t, leader.isNear(), true)
}
