package httpapi

import (
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const linkLine = `{"url":"https://a.example/"}`

// expensiveRequests are examples of requests that work in a slot, and succeed on nodeWithALink.
var expensiveRequests = []struct{ kind, method, target, body string }{
	{"qr_codes", "GET", "/abc/qr", ""},
	{"qr_codes", "GET", "/abc/qr-code", ""},
	{"lists", "GET", "/v1/links?q=example", ""},
	{"lists", "GET", "/v1/links?state=paused", ""},
	{"lists", "GET", "/v1/links?tag=a&tag=b", ""},
	{"catalogs", "GET", "/v1/links?order=newest&include=total", ""},
	{"catalogs", "GET", "/v1/links?tag=a", ""},
	{"catalogs", "GET", "/v1/links?order=newest&created_since=1999-01-01", ""},
	{"catalogs", "GET", "/v1/links?key=abc&q=example", ""},
	{"catalogs", "GET", "/v1/tags", ""},
	{"catalogs", "GET", "/v1/keyspaces/default/used", ""},
	{"catalogs", "GET", "/rest/v3/short-urls", ""},
	{"catalogs", "GET", "/rest/v3/tags", ""},
	{"catalogs", "GET", "/v1/keyspaces", ""},
	{"shlink_lists", "GET", "/rest/v3/short-urls?orderBy=title&itemsPerPage=-1", ""},
	{"reports", "GET", "/rest/v3/tags/stats", ""},
	{"reports", "GET", "/rest/v3/tags?withStats=true", ""},
	{"reports", "GET", "/rest/v3/visits", ""},
	{"reports", "GET", "/v1/links/abc/visits?format=csv", ""},
	{"rankings", "GET", "/v1/visits/top", ""},
	{"rankings", "GET", "/v1/visits/links?format=csv", ""},
	{"status", "GET", "/v1/cluster", ""},
	{"scrapes", "GET", "/metrics", ""},
	{"takes", "POST", "/v1/keys", `{"count":1001}`},
	{"keyspaces", "POST", "/v1/keys/exclude", `{"keys":["aaaaaa"]}`},
	{"batches", "POST", "/v1/links/batch", linkLine},
	{"batches", "POST", "/v1/links/batch/preview", linkLine},
	{"batches", "POST", "/v1/links/batch/update", `{"key":"abc","title":"t"}`},
}

func nodeWithALink(t *testing.T) *testNode {
	return nodeWith(t, linksByKey{"abc": {Url: "https://a.example/", Alias: true}})
}

// wantNoWork checks that a request has asked the node nothing, except for the link of a QR code.
func wantNoWork(t *testing.T, node *testNode, kind string) {
	t.Helper()
	if kind == "qr_codes" {
		check.Equal(t, len(node.asked()), 1)
	}
	wantUnasked(t, node)
}

func TestP16_ExpensiveRequestsAreRefusedWithoutASlot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWithALink(t)
		for _, r := range expensiveRequests {
			t.Log(r.target)
			s := newServer(t, node)
			taken := takeAll(s.capacity.byKind[r.kind])

			refusal := send(t, s, r.method, r.target, r.body, "X-Kgs-Timeout: 100ms")
			refusal.wantStatus(503).wantText("busy").wantHeader("Retry-After", "1")
			wantNoWork(t, node, r.kind)

			taken[0]()
			send(t, s, "GET", "/metrics", "").wantText(fmt.Sprintf("kgs_http_slots_refused_total{kind=%q} 1\n", r.kind))
		}
	})
}

func TestP16_CheapRequestsNeedNoSlot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWithALink(t))
		for _, slots := range s.capacity.byKind {
			takeAll(slots)
		}

		send(t, s, "GET", "/abc", "").wantStatus(302)
		send(t, s, "GET", "/readyz/redirects", "").wantStatus(200)
		send(t, s, "POST", "/v1/keys", `{"count":1000}`).wantStatus(201)
		send(t, s, "POST", "/v1/links", linkLine).wantStatus(201)
	})
}

func TestNoWorkStartsForACallerThatHasLeft(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWithALink(t)
		s := newServer(t, node)
		gone, leave := context.WithCancel(t.Context())
		leave()

		for _, r := range expensiveRequests {
			t.Log(r.target)
			s.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(gone, r.method, r.target, strings.NewReader(r.body)))
			wantNoWork(t, node, r.kind)
			check.Equal(t, s.capacity.byKind[r.kind].Load().Used, 0)
		}
	})
}

func TestAStoppedSearchReturnsNoPage(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		stop := make(chan struct{})
		close(stop)

		_, err := nodeWithALink(t).Machine().List(fsm.ListQuery{Limit: 1, Stop: stop})
		check.ErrorIs(t, err, context.Canceled)
	})
}

func TestASlowReaderHoldsNoSlot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWithALink(t))
		for _, r := range expensiveRequests {
			t.Log(r.target)
			held := 0
			client := &answerTo{httptest.NewRecorder(), func() { held += s.capacity.byKind[r.kind].Load().Used }}
			s.ServeHTTP(client, httptest.NewRequest(r.method, r.target, strings.NewReader(r.body)))
			check.Equal(t, client.Code/100, 2)
			check.Equal(t, held, 0)
		}
	})
}

// The wait for a slot neither uses up the time for the work, nor outlasts the client's patience.
func TestTimeLeftAfterTheQueue(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		headers []string
		wait    time.Duration
		status  int
		left    time.Duration
	}{
		"default":           {nil, 4 * time.Second, 200, defaultTimeout},
		"default, too late": {nil, 6 * time.Second, 503, 0},
		"stated":            {[]string{"X-Kgs-Timeout: 10s"}, 4 * time.Second, 200, 6 * time.Second},
		"stated, too late":  {[]string{"X-Kgs-Timeout: 10s"}, 6 * time.Second, 503, 0},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var left time.Duration
				s := newServer(t, hookedNode(t, func(ctx context.Context, _ string) {
					deadline, _ := ctx.Deadline()
					left = time.Until(deadline)
				}))
				time.AfterFunc(row.wait, takeAll(s.capacity.batches)[0])

				send(t, s, "POST", "/v1/links/batch", linkLine, row.headers...).wantStatus(row.status)
				check.Equal(t, left, row.left)
			})
		})
	}
}

// All requests come from one address, as they do through a proxy.
func TestOrdinaryCrowdsAreServed(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWithALink(t)
		node.hook = func(context.Context, string) { time.Sleep(50 * time.Millisecond) }
		s := newServer(t, node)

		var crowd sync.WaitGroup
		var refused atomic.Int32
		for target, count := range map[string]int{
			"/abc/qr?format=svg": 200, "/v1/links": 30, "/v1/tags": 30, "/v1/domains": 30, "/v1/visits/top": 30, "/v1/cluster": 30,
		} {
			for range count {
				crowd.Go(func() {
					if send(t, s, "GET", target, "").Code != 200 {
						refused.Add(1)
					}
				})
			}
		}

		crowd.Wait()
		check.Equal(t, refused.Load(), 0)
	})
}

// Reads that wait for a leader neither keep out local ones, nor report a shortage of slots.
func TestReadsAwaitTheLeaderWithoutASlot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startCluster(t, 2)
		c.WaitNewestCommands(t)
		s := newServer(t, c.Node("n1"))
		send(t, s, "GET", "/v1/links", "").wantStatus(200)
		c.Kill("n2")
		time.Sleep(5 * time.Second)

		for _, r := range []struct{ kind, method, target, body string }{
			{"catalogs", "GET", "/v1/links", ""},
			{"lists", "GET", "/v1/links?q=example", ""},
			{"batches", "POST", "/v1/links/batch/preview", linkLine},
		} {
			answer := make(chan exchange, 1)
			go func() { answer <- send(t, s, r.method, r.target, r.body) }()
			synctest.Wait()
			check.Equal(t, s.capacity.byKind[r.kind].Load().Used, 0)
			(<-answer).wantProblem(503, "no_leader")
		}
	})
}

// In HTTP/2, the unread bodies of waiting batches share a connection with those that have a slot.
func TestWaitingBodiesDoNotBlockOthers(t *testing.T) {
	t.Parallel()
	slowNode := func(t *testing.T) Service {
		return hookedNode(t, func(context.Context, string) { time.Sleep(100 * time.Millisecond) })
	}
	body := strings.Repeat(linkLine+strings.Repeat(" ", request.MaxBody/32)+"\n", 40)

	overBoth(t, slowNode, func(t *testing.T, client *http.Client) {
		post := func() {
			response, err := client.Post("https://example.com/v1/links/batch", "", strings.NewReader(body))
			if err != nil {
				t.Error(err)
				return
			}
			defer response.Body.Close()

			if answer, _ := io.ReadAll(response.Body); response.StatusCode != 200 {
				t.Errorf("got %s, want 200: %s", response.Status, answer)
			}
		}

		post() // opens the connection
		var batches sync.WaitGroup
		for range 40 {
			batches.Go(post)
		}
		batches.Wait()
	})
}

func TestSlotsGrowWithCoresAndMemory(t *testing.T) {
	check.Equal(t, coresWithin(1, math.MaxInt64), 2)
	check.Equal(t, coresWithin(16, math.MaxInt64), 16)
	check.Equal(t, coresWithin(64, 768<<20), 4)
	check.Equal(t, newCapacity(16, 8).lists.Load().Limit, 32)
}
