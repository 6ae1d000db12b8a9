package drill

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The drill creates a link every 40 ms, so a pause begins that long before its fault.

// Keys keep coming meanwhile, which must not hide the pause.
func TestPauseAboveTheLimitFails(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.maxPause = time.Second
		c.reach = func(r *request) error {
			if r.route == "POST /v1/links" {
				return c.hold(r, failoverAt, 5*time.Second)
			}
			return nil
		}

		got := c.drill()
		check.Equal(t, got.codes(), "long_pause")
		check.Error(t, got.err, "paused for 1.04s")
	})
}

func TestPauseAtTheLimitPasses(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.maxPause = 1040 * time.Millisecond
		c.reach = func(r *request) error {
			if r.route == "POST /v1/links" {
				return c.hold(r, failoverAt, 5*time.Second)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
	})
}

// A client waits 3 s for the frozen node, but the others write again after one.
func TestFrozenNodeDoesNotLengthenThePause(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.reach = func(r *request) error {
			if r.node == "n1" {
				return c.hold(r, failoverAt, forever)
			}
			if r.route == "POST /v1/links" {
				return c.hold(r, failoverAt, 5*time.Second)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Equal(t, got.LongestPause.MS, 1040)
	})
}

func TestRestartedNodeGetsWritesAgain(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.addrs = c.addrs[:2]
		c.reach = func(r *request) error {
			if r.node == "n1" {
				return c.refuse(time.Second, 2*time.Second)
			}
			if r.node == "n2" {
				return c.hold(r, 6*time.Second, 8*time.Second)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Equal(t, got.LongestPause.MS, 80)
	})
}

func TestPauseUntilTheEndCounts(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.maxPause = time.Second
		c.reach = func(r *request) error {
			if r.route == "POST /v1/links" {
				return c.hold(r, 8*time.Second, forever)
			}
			return nil
		}

		got := c.drill()
		check.Equal(t, got.codes(), "failed_request long_pause")
		check.Equal(t, got.LongestPause.MS, 2000)
		check.Contains(t, got.table, "until the end")
	})
}

func TestPauseBeyondTheEndCountsInFull(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.reach = func(r *request) error {
			if r.route == "POST /v1/links" {
				return c.hold(r, 9*time.Second, 11*time.Second)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Equal(t, got.LongestPause.MS, 2040)
	})
}

func TestLastStragglerIsNoPause(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.reach = func(r *request) error {
			if r.node == "n1" {
				return c.hold(r, 9900*time.Millisecond, 12*time.Second)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Equal(t, got.LongestPause.MS, 40)
	})
}
