package clienttest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// deafTransport issues and takes back keys. It can hold a request, and then ignores its context,
// like a transport that waits for a credential.
type deafTransport struct {
	mu       sync.Mutex
	gate     chan struct{} // holds the next request
	issued   []string
	returned []string
}

// holdNext holds the next request until release is called.
func (d *deafTransport) holdNext() (release func()) {
	d.mu.Lock()
	defer d.mu.Unlock()

	gate := make(chan struct{})
	d.gate = gate
	return func() {
		close(gate)
		synctest.Wait()
	}
}

func (d *deafTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	var request struct {
		Count int
		Keys  []string
	}
	json.NewDecoder(r.Body).Decode(&request)

	d.mu.Lock()
	defer d.mu.Unlock()
	if gate := d.gate; gate != nil {
		d.gate = nil
		d.mu.Unlock()
		<-gate
		d.mu.Lock()
	}

	var keys []string
	for range request.Count {
		keys = append(keys, fmt.Sprintf("%03d", len(d.issued)+len(keys)))
	}
	d.issued = append(d.issued, keys...)
	d.returned = append(d.returned, request.Keys...)

	w := httptest.NewRecorder()
	w.Header().Set("X-Kgs-Node", "n1")
	json.NewEncoder(w).Encode(map[string]any{"keys": keys, "receipt": "r", "returned": len(request.Keys)})
	return w.Result(), nil
}

// withDeafTransport runs a test with a pool of 8 keys per request, in virtual time. In the end,
// each issued key must have been either taken or returned, and only once.
func withDeafTransport(t *testing.T, test func(t *testing.T, d *deafTransport, pool *client.Pool, take func(count int))) {
	check.Bubble(t, func(t *testing.T) {
		d := &deafTransport{}
		config := client.Config{
			Addrs:      []string{"n1:80"},
			HTTPClient: &http.Client{Transport: d},
			Timeout:    100 * time.Millisecond, // too short for a second attempt
		}
		pool := must(must(client.New(config))(t).NewPool(client.PoolConfig{Min: 8, Max: 8}))(t)

		var taken []string
		test(t, d, pool, func(count int) {
			for range count {
				taken = append(taken, must(pool.Take(t.Context()))(t))
			}
			synctest.Wait()
		})

		accounted := append(taken, d.returned...)
		slices.Sort(accounted)
		check.DeepEqual(t, accounted, d.issued)
	})
}

func TestPoolForgetsARequestAndKeepsItsLateKeys(t *testing.T) {
	for _, more := range []int{0, 13} {
		withDeafTransport(t, func(t *testing.T, d *deafTransport, pool *client.Pool, take func(int)) {
			take(3)
			release := d.holdNext()
			take(9) // the last one starts another request

			release()
			take(more)
			must(pool.Close(t.Context()))(t)
		})
	}
}

func TestPoolReportsThatItsOwnRequestIsOverdue(t *testing.T) {
	withDeafTransport(t, func(t *testing.T, d *deafTransport, pool *client.Pool, take func(int)) {
		release := d.holdNext()
		_, err := pool.Take(t.Context())
		check.ErrorIs(t, err, client.ErrOutcomeUnknown)

		take(1)
		release()
		check.Equal(t, must(pool.Close(t.Context()))(t), 15)
	})
}

func TestPoolReturnsKeysThatArriveAfterClose(t *testing.T) {
	withDeafTransport(t, func(t *testing.T, d *deafTransport, pool *client.Pool, take func(int)) {
		take(3)
		release := d.holdNext()
		take(1)

		check.Equal(t, must(pool.Close(t.Context()))(t), 4)
		release()
	})
}

func TestPoolStopsWaitingForAReturn(t *testing.T) {
	withDeafTransport(t, func(t *testing.T, d *deafTransport, pool *client.Pool, take func(int)) {
		take(1)
		release := d.holdNext()

		_, err := pool.Close(t.Context())
		check.ErrorIs(t, err, client.ErrOutcomeUnknown)
		release()
	})
}
