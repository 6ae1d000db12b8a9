package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A page needs only as many steps as its position requires, and requests that would need too many are
// refused.
func TestListsWalkBoundedly(t *testing.T) {
	if testing.Short() {
		t.Skip("needs 102,000 links")
	}
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newLibrary(t, shlinkWalk+2_000)
		s := serverOf(t, node)
		wantLists(t, s, map[string]string{
			"page=1000":                  "9990,9991,9992,9993,9994,9995,9996,9997,9998,9999 1000/10200 102000",
			"tags[]=Even&itemsPerPage=2": "0,2 1/10000 20000", // the maximum number of links counted
		})

		for _, row := range []struct {
			query         string
			status, steps int
		}{
			{"", 200, 1},
			{"page=100", 200, 2},
			{"page=1000", 200, 11},
			{"tags[]=Even", 200, 22},
			{"itemsPerPage=10001", 501, 11},
			{"orderBy=title", 501, 101},
			{"searchTerm=https&orderBy=title", 501, 101},
			{"startDate=2100-01-01T00:00:00Z", 501, 101},
		} {
			node.asked()
			listShortURLs(t, s, row.query).wantStatus(row.status)
			steps := slices.DeleteFunc(node.asked(), func(c call) bool { return c.method != "List" })
			if len(steps) != row.steps {
				t.Errorf("%q: %d steps, want %d", row.query, len(steps), row.steps)
			}
		}

		// Without sums, the links are too many to add up, and the client learns why the sums are missing.
		send(t, serverOf(t, withoutSums{node}), "GET", "/rest/v3/visits", "").wantProblem(503, "disk_full")
	})
}

// withoutSums cannot start to build the sums of visits.
type withoutSums struct{ *testNode }

func (withoutSums) SumVisits(context.Context, cluster.Level, string, string) (*pb.Visits, error) {
	return nil, cluster.ErrDiskFull
}

// Visits saves the lookups, which would take a third of the test's time.
func (withoutSums) Visits(_ context.Context, _ cluster.Level, key string) (string, *pb.Visits, error) {
	return key, &pb.Visits{}, nil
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
		node := newLibrary(t, 3_000)
		for unread, slots := range map[int64]int{0: 0, maxBytesSending: 1} {
			s := serverOf(t, node)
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
