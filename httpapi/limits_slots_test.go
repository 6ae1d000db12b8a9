package httpapi

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A client whose requests of a kind take long gets half of the slots for them. So other clients still find one.
func TestNoClientTakesAllSlots(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		method, path, body string
		slots              func(*Server) *limits.Slots
	}{
		"batches": {"POST", "/v1/links/batch", `{"url":"https://a.example/"}`, func(s *Server) *limits.Slots {
			return s.capacity.batches
		}},
		"returns": {"POST", "/v1/keys/return", `{"receipt":"AQ","keys":["k"` + strings.Repeat(" ", request.MaxBody) + `]}`, func(s *Server) *limits.Slots {
			return s.capacity.returns
		}},
		"backups":  {"GET", snapshotPath, "", func(s *Server) *limits.Slots { return s.capacity.snapshots }},
		"restores": {"PUT", snapshotPath, "x", func(s *Server) *limits.Slots { return s.capacity.snapshots }},
		"lists": {"GET", "/rest/v3/short-urls?orderBy=title&itemsPerPage=-1", "", func(s *Server) *limits.Slots {
			return s.capacity.shlinkLists
		}},
	} {
		if testing.Short() && len(row.body) > request.MaxBody { // slow to decode
			continue
		}
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				release, busy := make(chan struct{}), sync.WaitGroup{}
				var node *testNode
				if name == "lists" {
					node = newLibrary(t, request.MaxPage+1)
				} else {
					node = hookedNode(t, func(context.Context, string) { <-release })
				}
				s := serverOf(t, node)
				s.capacity.bytesSending.Add(maxBytesSending) // so that an unread list keeps its slot
				request := func(from, timeout string, w writerFunc) int {
					r := httptest.NewRequest(row.method, row.path, strings.NewReader(row.body))
					r.RemoteAddr = from + ":1234"
					r.Header.Set("X-Kgs-Timeout", timeout)
					answer := &answerTo{httptest.NewRecorder(), w}
					s.ServeHTTP(answer, r)
					return answer.Code
				}
				wait := func() { <-release }
				total := freeSlots(row.slots(s))
				for range total {
					busy.Go(func() { request("192.0.2.1", "30s", wait) })
				}
				synctest.Wait()
				if taken := total - freeSlots(row.slots(s)); taken != total/2 {
					t.Errorf("one client has %d of %d slots", taken, total)
				}
				busy.Go(func() { request("192.0.2.2", "1s", wait) })
				synctest.Wait()
				if taken := total - freeSlots(row.slots(s)); taken != total/2+1 {
					t.Errorf("another client waits although %d of %d slots are free", total-taken, total)
				}
				if status := request("192.0.2.1", "1s", func() {}); status != 503 {
					t.Errorf("the first client got the status %d, want 503", status)
				}
				close(release)
				busy.Wait()
				if free := freeSlots(row.slots(s)); free != total {
					t.Errorf("at the end, %d slots are free, want %d", free, total)
				}
			})
		})
	}
}

// answerTo is a client that calls read before each part of its response.
type answerTo struct {
	*httptest.ResponseRecorder
	read writerFunc
}

func (a *answerTo) Write(p []byte) (int, error) {
	a.read()
	return a.ResponseRecorder.Write(p)
}
