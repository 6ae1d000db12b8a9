package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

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
	bulkEntry        = 512
	bulkTries        = 4
	maxStreams       = 64
	maxClientStreams = 32
	streamBeat       = 10 * time.Second
	streamStall      = 10 * time.Second
	snapshotStall    = time.Minute
	shlinkWalk       = 100_000
	maxTagWalk       = 50_000
	shlinkErrors     = "https://shlink.io/api/error/"
)

// orShort returns full, or short under -short, which the slow runs with the race detector use.
func orShort[T any](full, short T) T {
	if testing.Short() {
		return short
	}
	return full
}

// exchange is a request and its response. headers have the form "Name: value".
type exchange struct {
	*httptest.ResponseRecorder
	t       testing.TB
	request string // for failures
	shlink  bool   // in Shlink's API
}

func send(t testing.TB, h http.Handler, method, target, body string, headers ...string) exchange {
	t.Helper()
	r := httptest.NewRequest(method, target, strings.NewReader(body))
	r.Host = "node1.test:8080"
	e := sendRequest(t, h, r, headers...)
	if body != "" {
		e.request += fmt.Sprintf(" with the body %.200s", body)
	}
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
		t.Errorf("%s %s: X-Kgs-Node is %q, want n1", r.Method, r.URL, got)
	}
	request := fmt.Sprintf("%s %.200s", r.Method, r.URL)
	if len(headers) > 0 {
		request += fmt.Sprintf(" %.100q", headers)
	}
	return exchange{ResponseRecorder: w, t: t, request: request, shlink: paths.IsShlink(r.URL.Path)}
}

func (e exchange) wantStatus(status int) exchange {
	e.t.Helper()
	if e.Code != status {
		e.t.Fatalf("%s: got the status %d, want %d: %s", e.request, e.Code, status, e.Body)
	}
	return e
}

func (e exchange) wantHeader(name, value string) exchange {
	e.t.Helper()
	if got := e.Header().Get(name); got != value {
		e.t.Errorf("%s: got %s: %q, want %q", e.request, name, got, value)
	}
	return e
}

func (e exchange) wantBody(body string) exchange {
	e.t.Helper()
	if got := e.Body.String(); got != body {
		e.t.Errorf("%s: got the body\n%s\nwant\n%s", e.request, got, body)
	}
	return e
}

// wantText checks that the body contains each of the parts.
func (e exchange) wantText(parts ...string) exchange {
	e.t.Helper()
	for _, part := range parts {
		if !strings.Contains(e.Body.String(), part) {
			e.t.Errorf("%s: got %s, want it to contain %s", e.request, e.Body, part)
		}
	}
	return e
}

// wantNoText checks that the body contains none of the parts.
func (e exchange) wantNoText(parts ...string) exchange {
	e.t.Helper()
	for _, part := range parts {
		if strings.Contains(e.Body.String(), part) {
			e.t.Errorf("%s: got %s, want it without %s", e.request, e.Body, part)
		}
	}
	return e
}

func (e exchange) wantSuccess() exchange {
	e.t.Helper()
	if e.Code/100 != 2 {
		e.t.Fatalf("%s: got the status %d, want 2xx: %s", e.request, e.Code, e.Body)
	}
	return e
}

// wantIndexOf checks that the response names the log entry of the node's latest change. Its number
// varies, because the node also writes in the background.
func (e exchange) wantIndexOf(n *testNode) exchange {
	e.t.Helper()

	index := n.lastIndex.Swap(0)
	if index == 0 {
		e.t.Errorf("%s: the node has reported no log index, want a new entry", e.request)
	}
	return e.wantHeader("X-Kgs-Index", strconv.FormatUint(index, 10))
}

// decode unmarshals the body into v.
func (e exchange) decode(v any) {
	e.t.Helper()
	if err := json.Unmarshal(e.Body.Bytes(), v); err != nil {
		e.t.Fatalf("%s: got %s, want JSON for a %T: %v", e.request, e.Body, v, err)
	}
}

// wantProblem also checks the form of the response. Its text must contain details.
func (e exchange) wantProblem(status int, code string, details ...string) exchange {
	e.t.Helper()
	e.wantStatus(status).wantHeader("Content-Type", "application/problem+json")
	var p problem.Body
	d := json.NewDecoder(strings.NewReader(e.Body.String()))
	d.DisallowUnknownFields()
	if err := d.Decode(&p); err != nil {
		e.t.Fatalf("%s: got %s, want a problem: %v", e.request, e.Body, err)
	}
	if _, err := d.Token(); err != io.EOF {
		e.t.Errorf("%s: got %s, want nothing after the problem", e.request, e.Body)
	}
	if p.Code != code ||
		p.Status != status ||
		p.Title == "" ||
		p.Detail == "" ||
		p.Type != "urn:kgs:problem:"+code && !(e.shlink && strings.HasPrefix(p.Type, shlinkErrors)) {
		e.t.Errorf("%s: got %+v, want a complete problem with the code %s", e.request, p, code)
	}
	for _, detail := range details {
		if !strings.Contains(p.Detail, detail) {
			e.t.Errorf("%s: got the detail %q, want it to contain %q", e.request, p.Detail, detail)
		}
	}
	if retry := e.Header().Get("Retry-After"); status == 503 && retry != "1" ||
		(status == 503 || code == "too_many_requests" || code == "too_many_guesses") != (retry != "") {
		e.t.Errorf("%s: got Retry-After %q with the status %d, want 1 with 503, a wait with a rate limit, and otherwise none",
			e.request, retry, status)
	}
	return e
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
