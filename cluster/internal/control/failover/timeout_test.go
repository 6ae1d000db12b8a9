package failover

import (
	"testing"
	"time"
)

func TestElectionTimeout(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		configured, slowWrite time.Duration
		failed                int
		want                  time.Duration
	}{
		{900 * ms, 0, 0, 900 * ms},
		{900 * ms, 0, 2, 3600 * ms},
		{900 * ms, 0, 1000, maxElection},
		{900 * ms, 400 * ms, 0, 3200 * ms},
		{900 * ms, 2000 * ms, 0, maxSlowElection},
		{900 * ms, 2000 * ms, 1, 2 * maxSlowElection},
		{time.Minute, 2000 * ms, 3, time.Minute},
	} {
		if got := electionTimeout(c.configured, c.slowWrite, c.failed); got != c.want {
			t.Errorf("electionTimeout(%s, %s, %d) = %s, want %s", c.configured, c.slowWrite, c.failed, got, c.want)
		}
	}
}
