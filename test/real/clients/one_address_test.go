package clients

import (
	"fmt"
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

// oneAddressCutOff checks a call through a load balancer that keeps choosing a node without a leader. It can judge the
// order of the attempts only if the call is quick, so it must not run beside the client's other cases.
func (s subject) oneAddressCutOff(t *testing.T) {
	const refusals = 5
	var mu sync.Mutex
	var required []bool // whether each attempt requires a leader, in the order of arrival
	conns := map[string]bool{}
	noting := func(f fault) fault {
		return func(w http.ResponseWriter, r *http.Request, forward func() response) {
			mu.Lock()
			required = append(required, strings.Contains(r.Header.Get("Prefer"), "require-leader"))
			conns[r.RemoteAddr] = true
			mu.Unlock()
			f(w, r, forward)
		}
	}
	deleted := func(w http.ResponseWriter, _ *http.Request, _ func() response) { w.WriteHeader(http.StatusNoContent) }

	// fetch would reuse the connections that other cases have left to their proxy.
	script := startProxy(t, s.cluster.URLs()).script(append(slices.Repeat([]fault{noting(noLeader)}, refusals), noting(deleted))...)
	began := time.Now()
	s.want(t, order{Op: "delete", Key: "a", Version: 1, Addrs: script.addrs[:1]}, ok, "")
	mayHaveHedged := time.Since(began) >= maxSilence

	mu.Lock()
	defer mu.Unlock()
	if mayHaveHedged {
		// A hedge opens a connection, and can overtake an earlier attempt or cancel it.
		check.Less(t, strings.Count(fmt.Sprint(required), "true"), 5)
		return
	}
	check.DeepEqual(t, required, []bool{true, true, true, true, false, false})
	if len(conns) > refusals {
		t.Errorf("each of %d attempts has opened a connection, although none was closed", len(conns))
	}
}
