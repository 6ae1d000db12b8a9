package clients

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// oneAddress checks calls through a load balancer that keeps choosing a faulty node.
func (s subject) oneAddress(cases *group, front *proxy) {
	cases.run("one address with a node that is cut off", func(t *testing.T) {
		const refusals = 6
		attempts := 0
		var mu sync.Mutex
		conns := map[string]bool{}
		cutOff := func(w http.ResponseWriter, r *http.Request, _ func() response) {
			mu.Lock()
			defer mu.Unlock()

			attempts++
			if prefer := r.Header.Get("Prefer"); strings.Contains(prefer, "require-leader") != (attempts <= 4) {
				t.Errorf("attempt %d prefers %q, want require-leader in the first four", attempts, prefer)
			}
			conns[r.RemoteAddr] = true
			noLeader(w, r, nil)
		}

		// fetch would share the connections to front with other cases.
		script := startProxy(t, front.nodes).script(append(slices.Repeat([]fault{cutOff}, refusals), pass)...)
		s.want(t, order{Op: "take", Count: 1, Addrs: script.addrs[:1]}, ok, "")

		mu.Lock()
		defer mu.Unlock()
		if len(conns) == refusals { // a stalled machine can cause a few
			t.Errorf("each of %d attempts has opened a connection, although none was closed", refusals)
		}
	})

	cases.run("one address with a silent node", func(t *testing.T) {
		var requests atomic.Int32
		script := front.script(func(w http.ResponseWriter, r *http.Request, _ func() response) {
			if requests.Add(1)%2 == 1 {
				silence(w, r, nil)
			}
			w.WriteHeader(http.StatusNoContent)
		})

		// Each call meets the silent node first. On a busy machine, the client may need many calls to learn that.
		check.Until(t, patience, func() (bool, string) {
			requests.Store(0)
			began := time.Now()
			s.want(t, order{Op: "delete", Key: "a", Version: 1, Addrs: script.addrs[:1]}, ok, "")
			return time.Since(began) < maxSilence, "each call waits as long for the silent node as the first one"
		})
	})

	cases.run("one address with slow nodes", func(t *testing.T) {
		const calls = 6
		var requests atomic.Int32
		script := front.script(func(w http.ResponseWriter, r *http.Request, _ func() response) {
			switch n := requests.Add(1); {
			case n == 1:
				silence(w, r, nil)
			case n > 2:
				time.Sleep(time.Second)
			}
			w.WriteHeader(http.StatusNoContent)
		})

		// The first call starts early hedging. If that went on, the client would send each of the others five times.
		check.Until(t, patience, func() (bool, string) { // a stalled machine causes copies too
			requests.Store(0)
			for range calls {
				s.want(t, order{Op: "delete", Key: "a", Version: 1, Addrs: script.addrs[:1]}, ok, "")
			}
			return requests.Load() <= 3*calls, "the client keeps sending copies to slow nodes"
		})
	})
}
