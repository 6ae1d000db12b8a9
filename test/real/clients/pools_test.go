package clients

import (
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// pools checks how many keys a pool holds, and which errors its callers get.
func (s subject) pools(cases *group, front *proxy) {
	// held takes keys from a new pool, and returns how many the pool then holds.
	held := func(t *testing.T, o order) int {
		t.Helper()
		o.Op = "pool take"
		o.Pool = fmt.Sprint(t.Name(), o.Count, o.Min, o.Max)
		check.Equal(t, len(s.want(t, o, ok, "").Keys), o.Count)

		o.Op = "pool close"
		return s.want(t, o, ok, "").Returned
	}

	cases.run("a pool holds no more keys than it has handed out", func(t *testing.T) {
		// A pool holds the most when it has just started a request, as after 7, 13, 45 and 777 keys.
		for _, count := range []int{1, 6, 7, 10, 13, 45, 777, 1000} {
			if got, limit := held(t, order{Count: count}), max(count, 10); got > limit {
				t.Errorf("after %d keys, the pool holds %d, want at most %d", count, got, limit)
			}
		}
	})

	cases.run("a pool keeps to explicit sizes", func(t *testing.T) {
		check.Equal(t, held(t, order{Count: 1, Min: 500}), 499)
		check.Equal(t, held(t, order{Count: 1, Max: 4}), 3)
		check.Equal(t, held(t, order{Count: 1, Max: 500}), 9)
	})

	cases.run("the requests of a pool grow up to its maximum", func(t *testing.T) {
		var mu sync.Mutex
		largest := 0
		measure := func(w http.ResponseWriter, r *http.Request, forward func() response) {
			var take struct{ Count int }
			json.NewDecoder(r.Body).Decode(&take)
			mu.Lock()
			largest = max(largest, take.Count)
			mu.Unlock()
			pass(w, r, forward)
		}
		held(t, order{Count: 300, Max: 80, Addrs: front.script(measure).addrs})

		mu.Lock()
		defer mu.Unlock()
		check.Equal(t, largest, 80)
	})

	// A frozen process finds that its request has failed when it thaws. Here the proxy holds that request and then
	// refuses it, because the Go client runs in this process, and a short timeout would fail on a busy machine.
	cases.run("a take after a freeze does not get the error of an earlier request", func(t *testing.T) {
		var frozen, hasHeld atomic.Bool
		thawed := make(chan struct{})
		freeze := func(w http.ResponseWriter, r *http.Request, forward func() response) {
			if !frozen.Load() {
				pass(w, r, forward)
				return
			}
			hasHeld.Store(true)
			select {
			case <-thawed:
			case <-r.Context().Done():
			}
			unauthorized(w, r, forward)
		}
		addrs := front.script(freeze).addrs
		take := func(count int) {
			s.want(t, order{Op: "pool take", Pool: t.Name(), Count: count, Min: 8, Max: 8, Addrs: addrs}, ok, "")
		}

		take(3)
		frozen.Store(true)
		take(1) // the fourth key of eight starts the next request
		check.Until(t, patience, func() (bool, string) { return hasHeld.Load(), "the pool sends no request" })

		// The last take finds the pool empty, and waits for that request. If it comes too late for that, it passes too.
		time.AfterFunc(time.Second, func() {
			frozen.Store(false)
			close(thawed)
		})
		take(5)
	})

	cases.run("a take gets the error of its own request", func(t *testing.T) {
		take := order{Op: "pool take", Pool: t.Name(), Count: 1, Addrs: front.script(unauthorized).addrs}
		s.want(t, take, failed, "unauthorized")
	})
}
