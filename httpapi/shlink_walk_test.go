package httpapi

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A page needs only as many steps as its position requires, and requests that would need too many are
// refused.
func TestListsWalkBoundedly(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newLargeFakeLibrary()
		s := serverOf(t, node)
		for query, calls := range map[string]int{"": 1, "page=100": 2, "page=1000": 11, "orderBy=title": 101, "searchTerm=nothing": 1, "searchTerm=https&orderBy=title": 101, "tags[]=Even": 22, "startDate=2100-01-01T00:00:00Z": 101} {
			if testing.Short() && calls > 100 {
				continue
			}
			node.calls.Store(0)
			send(t, s, "GET", "/rest/v3/short-urls?"+query, "")
			if int(node.calls.Load()) != calls {
				t.Errorf("%q: %d calls, want %d", query, node.calls.Load(), calls)
			}
		}
	})
}

// writerFunc is a client that reads its response late.
type writerFunc func()

func (writerFunc) Header() http.Header { return http.Header{} }
func (writerFunc) WriteHeader(int)     {}
func (w writerFunc) Write(p []byte) (int, error) {
	w()
	return len(p), nil
}

// A slow client keeps a slot only if unread responses use too much memory, and only for a limited time.
func TestSlowClientsKeepNoWalk(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		for unread, slots := range map[int64]int{0: 0, maxBytesSending: 1} {
			s := serverOf(t, newFakeLibrary(3_000))
			s.capacity.bytesSending.Add(unread)

			w := &slow{httptest.NewRecorder(), make(chan time.Time, 2)}
			r := httptest.NewRequest("GET", "/rest/v3/short-urls?orderBy=title&itemsPerPage=1001", nil)
			var client sync.WaitGroup
			client.Go(func() { s.ServeHTTP(w, r) })
			synctest.Wait()
			check.Equal(t, s.capacity.shlinkLists.Load().Used, slots)

			time.Sleep(2 * time.Minute)
			check.Equal(t, s.capacity.shlinkLists.Load().Used, 0)
			client.Wait()
		}
	})
}

// A library has no sums of visits, so the server walks over its links.
func (l *library) CountsHours() error { return cluster.ErrUpgrade }
