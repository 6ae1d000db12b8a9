package httpapi

import (
	"fmt"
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

// At most maxWalks requests keep more than one page of links in memory until their response is written.
// Further ones wait until their deadline. Short lists need no slot.
func TestWalksAreBounded(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverOf(t, newFakeLibrary(orShort(3_000, 2_100)))
		long := "/rest/v3/short-urls?orderBy=title&itemsPerPage=-1"
		release, slow := make(chan struct{}), sync.WaitGroup{}
		for client := range maxWalks {
			slow.Go(func() {
				r := httptest.NewRequest("GET", long, nil)
				r.RemoteAddr = fmt.Sprintf("192.0.2.%d:1234", 2+client)
				s.ServeHTTP(writerFunc(func() { <-release }), r)
			})
			synctest.Wait()
		}
		for _, target := range []string{long, "/rest/v3/tags/stats", "/rest/v3/visits"} {
			send(t, s, "GET", target, "", "X-Kgs-Timeout: 1s").wantShlink(503, "urn:kgs:problem:busy")
		}
		send(t, s, "GET", "/rest/v3/short-urls", "", "X-Kgs-Timeout: 1s").wantStatus(200)
		send(t, s, "GET", "/rest/v3/short-urls?tags[]=Even", "", "X-Kgs-Timeout: 1s").wantStatus(200) // a page of 10, counted page by page
		close(release)
		slow.Wait()
		for range orShort(2*maxWalks, maxWalks+1) {
			send(t, s, "GET", long, "").wantStatus(200)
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

// Slow clients keep a slot only for a limited time, and none for short responses.
func TestSlowClientsKeepNoWalk(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverOf(t, newFakeLibrary(3_000))
		for target, slots := range map[string]int{
			"short-urls?orderBy=title": 0, "short-urls?searchTerm=https&orderBy=title&itemsPerPage=1000": 0, "tags/stats": 0, "visits": 0,
			"short-urls?orderBy=title&itemsPerPage=1001": 1,
		} {
			w, done := &slow{httptest.NewRecorder(), make(chan time.Time, 2)}, make(chan struct{})
			if slots == 0 {
				w.deadline <- time.Now().Add(writeTimeout)
			}
			began := time.Now()
			go func() {
				defer close(done)
				s.ServeHTTP(w, httptest.NewRequest("GET", "/rest/v3/"+target, nil))
			}()
			synctest.Wait()
			if n := maxWalks - freeSlots(s.capacity.walks); n != slots {
				t.Errorf("%s: %d slots while it is written, want %d", target, n, slots)
			}
			<-done
			if took := time.Since(began); slots > 0 && took > walkWriteTimeout {
				t.Errorf("%s took %v, want at most %v", target, took, walkWriteTimeout)
			}
			if n := maxWalks - freeSlots(s.capacity.walks); n != 0 {
				t.Errorf("%s: %d slots are taken at the end, want 0", target, n)
			}
		}
	})
}

// A library has no sums of visits, so the server walks over its links.
func (l *library) CountsHours() error { return cluster.ErrUpgrade }
