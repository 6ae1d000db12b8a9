package drill

import (
	"context"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/attempt"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestSlowRequestsAreReportedWithoutAPause(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.options.maxPause = 1500 * time.Millisecond
		c.reach = func(r *request) error {
			if r.node == "n3" && strings.HasPrefix(r.route, "POST") {
				time.Sleep(2 * time.Second)
			}
			return nil
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Contains(t, got.table, "166 took over 1s, the slowest 2s", "750 served, 0 needed a retry")
	})
}

// The client retries one visit itself, and gives up on the other for a while.
func TestRetriedVisitsAreReported(t *testing.T) {
	withCluster(t, func(t *testing.T, c *fakeCluster) {
		c.addrs = []string{"http://balancer"}
		refusals := map[string]int{"HEAD /k2": 1, "HEAD /k4": 20}
		c.lie = func(r *request, honest any) any {
			if refusals[r.route] > 0 {
				refusals[r.route]--
				return noLeader
			}
			return honest
		}

		got := c.drill()
		check.NoError(t, got.err)
		check.Contains(t, got.table, "250 served, 2 needed a retry", "http://balancer serves 2 of 250 links only after a retry")
	})
}

func TestVisitNeedsARetryOnlyIfItsFirstAttemptIsNotAnswered(t *testing.T) {
	after := func(delay time.Duration) func(*request) error {
		return func(r *request) error {
			cancelable.Sleep(r.ctx, delay)
			return nil
		}
	}
	refused := func(*request) error { return syscall.ECONNREFUSED }

	for name, tt := range map[string]struct {
		first, later func(*request) error
		want         string
	}{
		"no connection": {refused, after(0), "250 served, 1 needed a retry"},
		"silent node":   {after(forever), after(0), "250 served, 1 needed a retry"},
		"slow network":  {after(2 * time.Second), after(2 * time.Second), "250 served, 0 needed a retry"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, c *fakeCluster) {
				c.addrs = []string{"http://balancer"}
				var attempts atomic.Int32
				c.reach = func(r *request) error {
					if r.route != "HEAD /k2" {
						return nil
					}
					if attempts.Add(1) == 1 {
						return tt.first(r)
					}
					return tt.later(r)
				}

				got := c.drill()
				check.NoError(t, got.err)
				check.Contains(t, got.table, tt.want)
			})
		})
	}
}

// Each new client would begin at the first address of a name, which may be the cut-off node's.
func TestClientOfTheOnlyAddressIsKeptAfterARetry(t *testing.T) {
	for addrs, want := range map[string]int{"http://all": 1, "http://n1 http://n2": 0} {
		cs := newClients(client.Config{Addrs: strings.Fields(addrs)})
		err := cs.send(t.Context(), 0, func(ctx context.Context, _ *client.Client) error {
			attempt.Answered(ctx, 2)
			return nil
		})

		check.NoError(t, err)
		check.Equal(t, len(cs.idle[0]), want)
	}
}
