package httpapi

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTimeoutReachesTheNode(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for header, want := range map[string]time.Duration{
			"": 5 * time.Second, "250ms": 250 * time.Millisecond, "2": 2 * time.Second, "1.5": 1500 * time.Millisecond,
			"30s": 30 * time.Second, "30": 30 * time.Second, "0.5m": 30 * time.Second,
		} {
			start := time.Now()
			var waits atomic.Int64
			node.hook = func(ctx context.Context, method string) {
				if ctx.Err() != nil { // a further call of the same request
					return
				}
				if method == "Keyspaces" || method == "Webhooks" { // the status waits less for these
					return
				}

				waits.Add(1)
				<-ctx.Done()
				if waited := time.Since(start); waited != want {
					t.Errorf("%s with %q waited %v, want %v", method, header, waited, want)
				}
			}

			var requests sync.WaitGroup
			routes := [][3]string{
				{"POST", "/v1/keys", ""}, {"POST", "/v1/links", `{"url":"https://a.example/"}`},
				{"POST", "/v1/links/batch", `{"url":"https://a.example/"}`}, {"GET", "/v1/links/abc", ""}, {"GET", "/v1/cluster", ""},
				{"GET", "/v1/keyspaces/default", ""}, {"GET", "/aB3xZ9", ""}, {"DELETE", "/v1/cluster/nodes/n2", ""},
			}
			for _, route := range routes {
				var headers []string
				if header != "" {
					headers = []string{"X-Kgs-Timeout: " + header}
				}
				requests.Go(func() { send(t, s, route[0], route[1], route[2], headers...) })
			}
			requests.Wait()

			if got := int(waits.Load()); got != len(routes) {
				t.Errorf("with %q, %d requests reached the node in time, want %d", header, got, len(routes))
			}
		}
	})
}

func TestBadTimeouts(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, header := range []string{"", "x", "0", "0s", "-1s", "-1", "31s", "30.1", "1e9", "NaN", "Inf", "1d"} {
			send(t, s, "POST", "/v1/keys", "", "X-Kgs-Timeout: "+header).wantProblem(400, "invalid_request", "X-Kgs-Timeout")
		}
		wantUnasked(t, node)
	})
}
