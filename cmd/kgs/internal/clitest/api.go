package clitest

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// API serves handlers by "METHOD /path" until the test ends, and returns its URL. Program.Run calls it in virtual
// time, which stands still until a handler has answered. So a handler that waits for a timeout needs SlowAPI.
func API(t *testing.T, handlers map[string]http.HandlerFunc) string {
	t.Helper()
	server := serve(t, handlers)
	server.Config.SetKeepAlivesEnabled(false) // an idle connection would stop the time too

	host := server.Listener.Addr().String()
	apis.Store(host, true)
	t.Cleanup(func() { apis.Delete(host) })
	return server.URL
}

// SlowAPI is API for commands that run in real time.
func SlowAPI(t *testing.T, handlers map[string]http.HandlerFunc) string {
	t.Helper()
	return serve(t, handlers).URL
}

// apis holds the HOST:PORT of each running API.
var apis sync.Map

// callsOnlyAPIs reports whether a command line has --addr, and each of its addresses is that of an API.
func callsOnlyAPIs(args []string) bool {
	var addrs []string
	for i := 1; i < len(args); i++ {
		if args[i-1] == "--addr" {
			addrs = append(addrs, strings.Split(args[i], ",")...)
		}
	}

	return len(addrs) > 0 && !slices.ContainsFunc(addrs, func(addr string) bool {
		parsed, err := url.Parse(addr)
		if err != nil {
			return true
		}
		_, isAPI := apis.Load(parsed.Host)
		return !isAPI
	})
}

func serve(t *testing.T, handlers map[string]http.HandlerFunc) *httptest.Server {
	mux := http.NewServeMux()
	for pattern, handler := range handlers {
		mux.HandleFunc(pattern, handler)
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Kgs-Node", "n1")
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server
}

// Answer is a handler with a fixed response.
func Answer(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Kgs-Node", "n1")
		if status >= 400 {
			w.Header().Set("Content-Type", "application/problem+json")
		}
		w.WriteHeader(status)
		w.Write([]byte(body))
	}
}

// Status is the status of a cluster with one unhealthy node.
const Status = `{"cluster_id":"c1","leader":"n1","term":3,"nodes":[` +
	`{"id":"n2","role":"follower","http":"http://h2:1","cluster":"h2:2","healthy":true,"applied_index":100,"last_contact_ms":12},` +
	`{"id":"n1","role":"leader","http":"http://h1:1","cluster":"h1:2","healthy":true,"applied_index":110,"last_contact_ms":0},` +
	`{"id":"n3","role":"follower","http":"","cluster":"h3:2","healthy":false,"problem":"gone","applied_index":0,"last_contact_ms":0}],` +
	`"warnings":[],"warnings_incomplete":false}`

// AnswerInTurn is a handler that sends one body after the other; "" means no_leader. It calls
// end when the last one is requested again.
func AnswerInTurn(end func(), bodies ...string) http.HandlerFunc {
	var asked atomic.Int64
	return func(w http.ResponseWriter, r *http.Request) {
		n := int(asked.Add(1)) - 1
		if n >= len(bodies) {
			end()
			n = len(bodies) - 1
		}
		if bodies[n] == "" {
			Answer(503, `{"status":503,"code":"no_leader","title":"The cluster has no leader","detail":"none"}`)(w, r)
			return
		}
		Answer(200, bodies[n])(w, r)
	}
}
