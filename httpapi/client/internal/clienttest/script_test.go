package clienttest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// stage is an in-memory network of scripts.
type stage struct {
	t       *testing.T
	net     *memnet.Net
	scripts int
}

// refusing is an address of a stage at which nothing listens.
const refusing = "http://nobody:80"

// onStage runs a test in virtual time. In real time, a busy machine would make a node seem silent, or let a timeout
// end an attempt.
func onStage(t *testing.T, test func(*testing.T, *stage)) {
	t.Helper()
	check.Bubble(t, func(t *testing.T) { test(t, &stage{t: t, net: memnet.New()}) })
}

func (on *stage) client(addrs ...string) *client.Client {
	return on.clientWithin(20*time.Second, addrs...)
}

func (on *stage) clientWithin(timeout time.Duration, addrs ...string) *client.Client {
	on.t.Helper()
	web := &http.Client{Transport: &http.Transport{DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
		return on.net.Node("client").Dial(addr, time.Second)
	}}}
	c := must(client.New(client.Config{Addrs: addrs, Token: "secret", Timeout: timeout, HTTPClient: web}))(on.t)
	on.t.Cleanup(c.Close)
	return c
}

// script is a server with a list of responses. It repeats the last one.
type script struct {
	URL string

	mu      sync.Mutex
	answers []http.HandlerFunc
	sent    []string // Idempotency-Key of each request
	seen    []*http.Request
}

func (on *stage) script(answers ...http.HandlerFunc) *script {
	on.scripts++
	addr := fmt.Sprintf("n%d:80", on.scripts)
	s := &script{URL: "http://" + addr, answers: answers}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/livez" {
			return
		}
		io.Copy(io.Discard, r.Body)
		s.mu.Lock()
		s.seen, s.sent = append(s.seen, r), append(s.sent, r.Header.Get("Idempotency-Key"))
		answer := s.answers[0]
		if len(s.answers) > 1 {
			s.answers = s.answers[1:]
		}
		s.mu.Unlock()
		answer(w, r)
	})}
	go server.Serve(must(on.net.Node(addr).Listen(addr))(on.t))
	on.t.Cleanup(func() { server.Close() })
	return s
}

func (s *script) requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.seen)
}

func (s *script) keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.sent)
}

func (s *script) header(request int) http.Header {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen[request].Header
}
