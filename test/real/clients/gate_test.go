package clients

import (
	"cmp"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// waitingCalls checks which calls wait in the client while a node is silent.
func (s subject) waitingCalls(cases *group, front *proxy) {
	const calls = 40

	for name, maxCalls := range map[string]int{"stuck calls hold up no others": 0, "calls wait at the limit": 4} {
		cases.run(name, func(t *testing.T) {
			var deleted sync.Map
			var reached atomic.Int32
			thaw := make(chan struct{})
			script := front.script(func(w http.ResponseWriter, r *http.Request, _ func() response) {
				if _, isRetry := deleted.LoadOrStore(r.Header.Get("Idempotency-Key"), true); !isRetry {
					reached.Add(1)
				}
				select {
				case <-thaw:
					w.WriteHeader(http.StatusNoContent)
				case <-r.Context().Done():
				}
			})

			var running sync.WaitGroup
			results := make([]result, calls)
			for i := range results {
				running.Go(func() {
					results[i] = s.do(t, order{Op: "delete", Key: "a", Version: 1, Addrs: script.addrs[:1], MaxCalls: maxCalls})
				})
				time.Sleep(25 * time.Millisecond) // so that the later calls find a silence
			}
			release := sync.OnceFunc(func() {
				close(thaw)
				running.Wait()
			})
			defer release()

			want := int32(cmp.Or(maxCalls, calls))
			check.Until(t, patience, func() (bool, string) { return reached.Load() >= want, "too few calls run" })
			check.Equal(t, reached.Load(), want)

			release()
			for _, r := range results {
				check.Equal(t, r.Outcome, ok)
			}
		})
	}

	cases.run("a call that was not sent says so", func(t *testing.T) {
		var reached sync.Map
		script := front.script(func(w http.ResponseWriter, r *http.Request, _ func() response) {
			reached.Store(r.URL.Path[strings.LastIndex(r.URL.Path, "/")+1:], true)
			silence(w, r, nil)
		})

		var running sync.WaitGroup
		results := make([]result, calls)
		alias := func(i int) string { return strings.Repeat("a", 1+i) }
		for i := range results {
			running.Go(func() {
				results[i] = s.do(t, order{Op: "delete", Key: alias(i), Version: 1, Addrs: script.addrs[:1], TimeoutMS: 2000, MaxCalls: 4})
			})
		}
		running.Wait()

		notSent := 0
		for i, r := range results {
			if !strings.Contains(r.Message, "was not sent") {
				continue
			}

			notSent++
			if _, hasArrived := reached.Load(alias(i)); hasArrived || r.Outcome != failed {
				t.Errorf("%s: the outcome is %s, and the node has got it: %t", r.Message, r.Outcome, hasArrived)
			}
		}
		if notSent == 0 {
			t.Errorf("all %d calls were sent to a silent node", calls)
		}
	})

	cases.run("a busy node's Retry-After", func(t *testing.T) {
		var requests atomic.Int32
		script := front.script(func(w http.ResponseWriter, r *http.Request, _ func() response) {
			requests.Add(1)
			w.Header().Set("Retry-After", "3600")
			refusal(http.StatusServiceUnavailable, "busy")(w, r, nil)
		})

		s.want(t, order{Op: "take", Count: 1, Addrs: script.addrs}, failed, "busy")
		if got := int(requests.Load()); got > 10*len(script.addrs) { // a stalled machine can cause hedges
			t.Errorf("got %d requests, want one at each address", got)
		}
	})
}
