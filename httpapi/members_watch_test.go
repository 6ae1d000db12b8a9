package httpapi

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	dto "github.com/prometheus/client_model/go"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// changingNode is a node whose cluster changes while it is watched.
type changingNode struct {
	*testNode
	mu     sync.Mutex
	status cluster.Status
	err    error
	looks  int
	role   pb.Role
}

func (n *changingNode) set(change func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	change()
}

func (n *changingNode) Status(context.Context) (cluster.Status, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.looks++
	return n.status, n.err
}

func (n *changingNode) looked() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.looks
}

func (n *changingNode) Authenticate(context.Context, string) (fsm.Bearer, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return fsm.Bearer{Role: n.role}, n.err
}

// clientInMemory serves s inside the test's synctest bubble. All requests of the client lead there.
func clientInMemory(t *testing.T, s *Server) *http.Client { return clientOf(t, serveInMemory(t, s)) }

func clientOf(t *testing.T, dial func() net.Conn) *http.Client {
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return dial(), nil }}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// eventReader reads server-sent events.
type eventReader struct {
	t    *testing.T
	body io.ReadCloser
	*bufio.Scanner
}

func openStream(t *testing.T, client *http.Client, address string) *eventReader {
	t.Helper()
	return openStreamOf(t, client, address+"/v1/cluster/watch", "")
}

func openStreamOf(t *testing.T, client *http.Client, url, lastEventID string) *eventReader {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // for the whole stream
	t.Cleanup(cancel)
	request, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	check.NoError(t, err)
	request.Header.Set("X-Api-Key", "good")
	if lastEventID != "" {
		request.Header.Set("Last-Event-ID", lastEventID)
	}
	response, err := client.Do(request)
	check.NoError(t, err)
	if response.StatusCode != 200 ||
		response.Header.Get("Content-Type") != "text/event-stream" ||
		response.Header.Get("Cache-Control") != "no-store" {
		t.Fatalf("got %s with %v, want an event stream that is not stored", response.Status, response.Header)
	}
	return &eventReader{t, response.Body, bufio.NewScanner(response.Body)}
}

// until returns the lines up to the first one that begins with begin and contains text.
func (s *eventReader) until(begin, text string) (before []string) {
	s.t.Helper()
	for s.Scan() {
		if line := s.Text(); strings.HasPrefix(line, begin) && strings.Contains(line, text) {
			return before
		}
		before = append(before, s.Text())
	}
	s.t.Fatalf("the stream ended before %q with %q: %v", begin, text, s.Err())
	return nil
}

// end reads the rest and returns the final error.
func (s *eventReader) end() error {
	for s.Scan() {
	}
	return s.Err()
}

func TestWatch(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := &changingNode{testNode: newNode(t), status: cluster.Status{ClusterID: "c", Leader: "n1", Term: 4}}

		s := serverWith(t, Config{Service: node})
		client, address := clientInMemory(t, s), "http://n1"

		first := openStream(t, client, address)
		first.until("event: cluster", "")
		first.until("data: ", `{"cluster_id":"c","leader":"n1","term":4,"nodes":[]`)
		first.until("event: keyspaces", "")
		first.until("data: ", `{"keyspaces":[{"name":"default"`)

		// Unchanged data is not sent again, but there are signs of life.
		if quiet := first.until(":", ""); len(quiet) > 1 {
			t.Errorf("before the heartbeat: %q", quiet)
		}

		// The web UI takes a few seconds of silence for a hung node.
		lastBeat := time.Now() // virtual time
		first.until(":", "")
		check.Equal(t, time.Since(lastBeat), time.Second)

		second := openStream(t, client, address) // also starts with the complete data
		second.until("data: ", `"term":4`)
		node.set(func() { node.status.Leader = "" })
		for _, watcher := range []*eventReader{first, second} {
			for _, line := range watcher.until("data: ", `"leader":""`) {
				if strings.Contains(line, "keyspaces") && watcher == first {
					t.Errorf("key spaces have not changed: %q", line)
				}
			}
		}
		// A failed read changes nothing.
		for _, err := range []error{errors.New("broken"), nil} {
			node.set(func() { node.err = err })
			for looked := node.looked(); node.looked() < looked+3; {
				if said := first.until(":", ""); len(said) > 1 {
					t.Errorf("nothing has changed: %q", said)
				}
			}
		}

		// One goroutine serves both streams, and ends with the last one.
		second.body.Close()
		first.until(":", "")
		looked := node.looked()
		for node.looked() == looked {
			first.until(":", "")
		}
		first.body.Close()
		time.Sleep(2 * streamBeat)
		looked = node.looked()
		time.Sleep(time.Minute)
		if node.looked() != looked {
			t.Error("the cluster is polled without a stream")
		}
	})
}

// A stream continues beyond the deadlines of a request, with both protocols. A shutdown ends it properly and
// without waiting for the client.
func TestWatchOutlivesRequests(t *testing.T) {
	t.Parallel()
	certified := httptest.NewTLSServer(nil) // provides a certificate
	defer certified.Close()
	trust := certified.Client().Transport.(*http.Transport).TLSClientConfig
	for _, http2 := range []bool{false, true} {
		check.Bubble(t, func(t *testing.T) {
			node := &changingNode{testNode: newNode(t), status: cluster.Status{Term: 1}}
			s := serverWith(t, Config{Service: node})
			transport := serveHastily(t, s, 4*time.Second, &tls.Config{Certificates: certified.TLS.Certificates})
			transport.TLSClientConfig, transport.ForceAttemptHTTP2 = trust.Clone(), http2
			watcher := openStream(t, &http.Client{Transport: transport}, "https://example.com")
			began := time.Now()
			for term := uint64(2); time.Since(began) < 10*time.Second; term++ { // more than twice the timeout of a request
				node.set(func() { node.status.Term = term })
				watcher.until("event: cluster", "")
			}
			s.drain.Begin()
			if err := watcher.end(); err != nil {
				t.Errorf("http2 %v: the stream broke off: %v", http2, err)
			}
		})
	}
}

// serveHastily serves s in memory with a short timeout for reading and writing. All requests of the transport
// lead there.
func serveHastily(t *testing.T, s *Server, timeout time.Duration, protection *tls.Config) *http.Transport {
	t.Helper()
	network := memnet.New()
	listener, err := network.Node("n1").Listen("n1:80")
	check.NoError(t, err)
	server := &http.Server{Handler: s, ReadTimeout: timeout, WriteTimeout: timeout, TLSConfig: protection}
	go serveOn(server, listener)
	t.Cleanup(func() { server.Close() })
	transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return network.Node("client").Dial("n1:80", time.Second)
	}}
	t.Cleanup(transport.CloseIdleConnections)
	return transport
}

func TestServeEndsStreams(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		dial, stop := serveUntilStopped(t, newServer(t, newNode(t)))
		client := clientOf(t, dial)
		watcher, links := openStream(t, client, "http://n1"), openStreamOf(t, client, "http://n1/v1/watch", "")
		go stop()
		for _, stream := range []*eventReader{watcher, links} {
			if err := stream.end(); err != nil {
				t.Errorf("the stream broke off: %v", err)
			}
		}
	})
}

// A revoked token ends the stream. If the node cannot check the token, the stream continues.
func TestWatchEndsWithItsToken(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := &changingNode{testNode: newNode(t), role: pb.Role_READ}
		client := clientInMemory(t, guardedServer(t, node))
		watcher, links := openStream(t, client, "http://n1"), openStreamOf(t, client, "http://n1/v1/watch", "")
		watcher.until("event: cluster", "")
		node.set(func() { node.err = cluster.ErrNoLeader })
		for range 20 {
			watcher.until(":", "")
			links.until("event: index", "")
		}
		node.set(func() { node.err, node.role = nil, pb.Role_NO_ROLE })
		for _, stream := range []*eventReader{watcher, links} {
			if err := stream.end(); err != nil {
				t.Errorf("the stream broke off: %v", err)
			}
		}
	})
}

// openOne opens a stream from an address or with a token, inside a synctest bubble.
func openOne(t *testing.T, s *Server, address string, headers ...string) (leave func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := httptest.NewRequestWithContext(ctx, "GET", "/v1/watch", nil)
	r.RemoteAddr = address + ":1234"
	done := make(chan exchange, 1)
	go func() { done <- sendRequest(t, s, r, headers...) }()
	synctest.Wait()
	return func() {
		cancel()
		(<-done).wantStatus(200)
	}
}

func wantOpenStreams(t *testing.T, s *Server, want float64) {
	t.Helper()
	var m dto.Metric
	if err := s.metrics.Watchers.Write(&m); err != nil || m.GetGauge().GetValue() != want {
		t.Errorf("%v streams are open, want %v (%v)", m.GetGauge().GetValue(), want, err)
	}
}

// A single client cannot occupy all streams of a node.
func TestStreamsOfOneClient(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		one := node.tokenFor(pb.Role_READ)
		two := node.tokenFor(pb.Role_READ)
		for _, row := range []struct {
			address, otherAddress string
			client, other         []string // headers
		}{
			{"192.0.2.1", "192.0.2.2", nil, nil},
			{"192.0.2.1", "192.0.2.1", []string{"X-Api-Key: " + one}, []string{"X-Api-Key: " + two}},
		} {
			s := serverWith(t, Config{Service: node, Auth: row.client != nil})
			var leave []func()
			for range maxClientStreams {
				leave = append(leave, openOne(t, s, row.address, row.client...))
			}
			for _, path := range []string{"/v1/watch", "/v1/cluster/watch"} {
				from(t, s, row.address, "HEAD", path, row.client...).wantProblem(429, "too_many_requests", "32 open streams").wantHeader("Retry-After", "10")
				from(t, s, row.otherAddress, "HEAD", path, row.other...).wantStatus(200)
			}
			wantLimited(t, s, "streams", 2)
			leave[0]()
			from(t, s, row.address, "HEAD", "/v1/watch", row.client...).wantStatus(200)
			for _, leave := range leave[1:] {
				leave()
			}
			wantOpenStreams(t, s, 0)
		}
	})
}

func TestWatchersAreBounded(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		for i := range maxStreams {
			defer openOne(t, s, fmt.Sprintf("198.51.100.%d", i))()
		}
		send(t, s, "GET", "/v1/cluster/watch", "").wantProblem(503, "busy", "64 streams")
		send(t, s, "GET", "/v1/watch", "").wantProblem(503, "busy", "64 streams")
	})
}
