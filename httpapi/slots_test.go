package httpapi

import (
	"context"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
)

// A client whose requests of a kind take long gets half of the slots for them. So other clients still find one.
func TestNoClientTakesAllSlots(t *testing.T) {
	for name, row := range map[string]struct {
		method, path, body string
		slots              func(*Server) *slots
	}{
		"batches":  {"POST", "/v1/links/batch", `{"url":"https://a.example/"}`, func(s *Server) *slots { return s.batches }},
		"returns":  {"POST", "/v1/keys/return", `{"receipt":"AQ","keys":["k"` + strings.Repeat(" ", maxBody) + `]}`, func(s *Server) *slots { return s.returns }},
		"backups":  {"GET", snapshotPath, "", func(s *Server) *slots { return s.snapshots }},
		"restores": {"PUT", snapshotPath, "x", func(s *Server) *slots { return s.snapshots }},
		"lists":    {"GET", "/rest/v3/short-urls?orderBy=title&itemsPerPage=-1", "", func(s *Server) *slots { return s.walks }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				release, busy := make(chan struct{}), sync.WaitGroup{}
				library := newLibrary(3_000)
				slow := func(context.Context, string) { <-release }
				if library.Hook = slow; name == "lists" {
					library.Hook = nil
				}
				s := serverOf(t, library)
				request := func(from, timeout string, w writerFunc) int {
					r := httptest.NewRequest(row.method, row.path, strings.NewReader(row.body))
					r.RemoteAddr = from + ":1234"
					r.Header.Set("X-Kgs-Timeout", timeout)
					answer := &answerTo{httptest.NewRecorder(), w}
					s.ServeHTTP(answer, r)
					return answer.Code
				}
				wait := func() { <-release }
				total := cap(row.slots(s).all)
				for range total {
					busy.Go(func() { request("192.0.2.1", "30s", wait) })
				}
				synctest.Wait()
				if taken := len(row.slots(s).all); taken != total/2 {
					t.Errorf("one client has %d of %d slots", taken, total)
				}
				busy.Go(func() { request("192.0.2.2", "1s", wait) })
				synctest.Wait()
				if taken := len(row.slots(s).all); taken != total/2+1 {
					t.Errorf("another client waits although %d of %d slots are free", total-taken, total)
				}
				if status := request("192.0.2.1", "1s", func() {}); status != 503 {
					t.Errorf("status %d for the first client", status)
				}
				close(release)
				busy.Wait()
				if s := row.slots(s); len(s.all)+len(s.of) != 0 {
					t.Errorf("at the end, %d slots and %d clients are left", len(s.all), len(s.of))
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

// A node with a free slot is not busy, even for a client that has given up.
func TestAFreeSlotIsNeverRefused(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := newSlots(2)
	for range 50 { // select chooses at random
		release, err := s.take(ctx, limiterKey{}, "batches")
		if err != nil {
			t.Fatal(err)
		}
		release()
	}
}
