package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// shortener is a node without raft, whose state a test can damage.
type shortener struct {
	mu     sync.Mutex
	issued int
	urls   map[string]string // by key
}

func (s *shortener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var link client.Link
	json.NewDecoder(r.Body).Decode(&link) // a read has no body
	link.Key = r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]
	var answer any = &link
	switch {
	case r.Method == http.MethodPost:
		s.issued++
		link.Key = fmt.Sprintf("%06d", s.issued)
		s.urls[link.Key] = link.URL
	case r.Method == http.MethodPatch:
		s.urls[link.Key] = link.URL
	case r.URL.Path == "/v1/links":
		var page client.LinkPage
		for key, url := range s.urls {
			page.Links = append(page.Links, client.Link{Key: key, URL: url})
		}
		answer = page
	case s.urls[link.Key] == "":
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		answer = client.Error{Status: http.StatusNotFound, Code: "link_not_found"}
	case r.URL.Path == "/"+link.Key:
		w.Header().Set("Location", s.urls[link.Key])
		w.WriteHeader(http.StatusFound)
	default:
		link.URL = s.urls[link.Key]
	}
	w.Header().Set("X-Kgs-Node", "n1")
	json.NewEncoder(w).Encode(answer)
}

// A worker creates a link and updates it. Then the node breaks a promise, and the oracles must say so.
func TestBrokenPromisesAreFound(t *testing.T) {
	const key = "000001"
	for _, tt := range []struct {
		name   string
		damage func(s *shortener, oldURL string)
		want   []string
	}{
		{"none", func(*shortener, string) {}, nil},
		{"a key is issued twice", func(s *shortener, _ string) { s.issued = 0 }, []string{"distinct keys", "linearizable"}},
		{"a link is lost", func(s *shortener, _ string) { delete(s.urls, key) }, []string{"linearizable", "local reads", "sweep"}},
		{"an update is lost", func(s *shortener, old string) { s.urls[key] = old }, []string{"linearizable", "local reads", "sweep"}},
		{"a link that nobody created", func(s *shortener, old string) { s.urls["stray"] = old }, []string{"sweep"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := &shortener{urls: map[string]string{}}
			server := httptest.NewServer(s)
			defer server.Close()
			node := &proc.Node{ID: "n1", URL: server.URL}
			r := &run{
				judge:   newJudge(),
				history: &history{began: time.Now()},
				cluster: &proc.Cluster{Nodes: []*proc.Node{node}},
			}
			w := newWorker(newLoad(r.judge, r.history, 1), node, 0)
			defer w.api.Close()

			w.create(t.Context())
			w.update(t.Context())
			s.mu.Lock()
			tt.damage(s, r.history.Ops()[0].URL)
			s.mu.Unlock()
			w.read(t.Context())
			w.follow(t.Context())
			w.create(t.Context())
			r.sweep()
			r.judgeHistory()

			var got []string
			for _, v := range r.found() {
				got = append(got, v.Oracle)
			}
			slices.Sort(got)
			if !slices.Equal(slices.Compact(got), tt.want) {
				t.Errorf("want violations of %q, got %v", tt.want, r.found())
			}
		})
	}
}

// Checks which errors a client must tolerate, and what they say about the outcome.
func TestOutcomes(t *testing.T) {
	unclear := fmt.Errorf("%w: %w", client.ErrOutcomeUnknown, errors.New("reset"))
	for _, tt := range []struct {
		err  error
		want oracle.Outcome
		ok   bool
	}{
		{nil, oracle.OK, true},
		{unclear, oracle.Unknown, true},
		{&client.Error{Status: 504, Code: "outcome_unknown"}, oracle.Unknown, true},
		{&client.Error{Status: 503, Code: "no_leader"}, oracle.Refused, true},
		{fmt.Errorf("%w: refused", client.ErrUnreachable), oracle.Refused, true},
		{&client.Error{Status: 409, Code: "alias_taken"}, oracle.Refused, false},
		{&client.Error{Status: 500, Code: "internal"}, oracle.Refused, false},
		{errors.New("the answer is not understood"), oracle.Refused, false},
	} {
		if got := classify(tt.err); got != tt.want {
			t.Errorf("%v: %s, want %s", tt.err, got, tt.want)
		}
		if tt.err != nil && inTrouble(tt.err) != tt.ok {
			t.Errorf("%v: in trouble is not %v", tt.err, tt.ok)
		}
	}
}
