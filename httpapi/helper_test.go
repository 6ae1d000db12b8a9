package httpapi

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

const base = "https://kgs.example"

// The limits that clients can observe. The internal packages declare them too.
const (
	defaultTimeout   = 5 * time.Second
	maxURL           = 2048
	maxLine          = 64 << 10
	maxLines         = 10_000
	maxTake          = 100_000
	maxReceipt       = 12_000
	maxReturnBody    = 16 << 20
	maxEmptyPages    = 10
	bulkEntry        = 64
	bulkTries        = 4
	maxStreams       = 64
	maxClientStreams = 16
	streamBeat       = 10 * time.Second
	streamStall      = 10 * time.Second
	snapshotStall    = time.Minute
	shlinkWalk       = 100_000
	maxTagWalk       = 50_000
	walkWriteTimeout = 30 * time.Second
	shlinkErrors     = "https://shlink.io/api/error/"
)

// orShort returns full, or short under -short, which the slow runs with the race detector use.
func orShort[T any](full, short T) T {
	if testing.Short() {
		return short
	}
	return full
}

func newServer(t testing.TB, node *fakenode.Node) *Server {
	t.Helper()
	node.Name = "n1"
	return serverWith(t, Config{Service: node, BaseURL: base, OwnHosts: []string{"short.example", "10.0.0.1:8080"}})
}

// exchange is a request and its response. headers have the form "Name: value".
type exchange struct {
	*httptest.ResponseRecorder
	t      testing.TB
	shlink bool // in Shlink's API
}

func send(t testing.TB, h http.Handler, method, target, body string, headers ...string) exchange {
	t.Helper()
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	r.Host = "node1.test:8080"
	e := sendRequest(t, h, r, headers...)
	e.wantSpecified(r, body)
	return e
}

func sendRequest(t testing.TB, h http.Handler, r *http.Request, headers ...string) exchange {
	t.Helper()
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Set(name, value)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	if got := w.Header().Get("X-Kgs-Node"); got != "n1" {
		t.Errorf("%s %s: X-Kgs-Node is %q", r.Method, r.URL, got)
	}
	return exchange{w, t, paths.IsShlink(r.URL.Path)}
}

func (e exchange) wantStatus(status int) exchange {
	e.t.Helper()
	if e.Code != status {
		e.t.Fatalf("status %d, want %d: %s", e.Code, status, e.Body)
	}
	return e
}

func (e exchange) wantHeader(name, value string) exchange {
	e.t.Helper()
	if got := e.Header().Get(name); got != value {
		e.t.Errorf("%s: %q, want %q", name, got, value)
	}
	return e
}

func (e exchange) wantBody(body string) exchange {
	e.t.Helper()
	if got := e.Body.String(); got != body {
		e.t.Errorf("body\n%s want\n%s", got, body)
	}
	return e
}

// wantProblem also checks the form of the response. Its text must contain details.
func (e exchange) wantProblem(status int, code string, details ...string) exchange {
	e.t.Helper()
	e.wantStatus(status).wantHeader("Content-Type", "application/problem+json")
	var p problem.Body
	d := json.NewDecoder(strings.NewReader(e.Body.String()))
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil {
		e.t.Fatalf("not a problem: %v: %s", err, e.Body)
	}
	if _, err := d.Token(); err != io.EOF {
		e.t.Errorf("data after the problem: %s", e.Body)
	}
	if p.Code != code ||
		p.Status != status ||
		p.Title == "" ||
		p.Detail == "" ||
		p.Type != "urn:kgs:problem:"+code && !(e.shlink && strings.HasPrefix(p.Type, shlinkErrors)) {
		e.t.Errorf("problem %+v, want code %s", p, code)
	}
	for _, detail := range details {
		if !strings.Contains(p.Detail, detail) {
			e.t.Errorf("detail %q lacks %q", p.Detail, detail)
		}
	}
	if retry := e.Header().Get("Retry-After"); status == 503 && retry != "1" ||
		(status == 503 || code == "too_many_requests" || code == "too_many_guesses") != (retry != "") {
		e.t.Errorf("status %d with Retry-After %q", status, retry)
	}
	return e
}

// wantUnasked checks that the request was refused before it reached the node.
func wantUnasked(t testing.TB, node *fakenode.Node) {
	t.Helper()
	if asked := node.Asked(); len(asked) > 0 {
		t.Errorf("the node was asked: %+v", asked)
	}
}

func serverWith(t testing.TB, c Config) *Server {
	t.Helper()
	s, err := New(c)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// takeAll takes the free slots, each for another client, and returns their release functions.
func takeAll(slots *limits.Slots) (release []func()) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // never wait
	for {
		one, err := slots.Take(ctx, limits.Client{Token: strconv.Itoa(len(release))})
		if err != nil {
			return release
		}
		release = append(release, one)
	}
}

func freeSlots(slots *limits.Slots) int {
	taken := takeAll(slots)
	for _, release := range taken {
		release()
	}
	return len(taken)
}

// endLongRequests begins a shutdown, so that streams and changes of endless tags end at once. It does so only for
// their paths, because the health checks would report it.
func endLongRequests(s *Server, path string) {
	if strings.Contains(path, "/watch") || strings.Contains(path, "/tags") {
		s.drain.Begin()
	}
}
