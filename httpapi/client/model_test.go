package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// A model is a cluster in virtual time, which the real transport of the client reaches. Its nodes
// share one CPU, on which a new connection costs much more than a request.
type model struct {
	addresses int
	protocol  protocol
	roundTrip time.Duration
	maxCalls  int // of its clients; 0: the default
	// requestCost and connCost are CPU times. They are spent even if the client has left.
	requestCost, connCost time.Duration
	// respond may answer a request to an address, or delay it. It reports whether it has answered.
	respond func(address int, w http.ResponseWriter, r *http.Request) bool
	// isFrozen says whether the next connection to an address never gets a response.
	isFrozen func(address int) bool

	t     *testing.T
	net   *memnet.Net
	trust *tls.Config
	began time.Time

	mu        sync.Mutex
	cpuFreeAt time.Time
	random    *rand.Rand
}

type protocol string

const (
	plainHTTP1  protocol = "HTTP 1"
	secureHTTP1 protocol = "HTTP 1 with TLS"
	secureHTTP2 protocol = "HTTP 2"
)

var protocols = []protocol{plainHTTP1, secureHTTP1, secureHTTP2}

// testCertificate returns the settings of a server for example.com, and those of its clients.
var testCertificate = sync.OnceValues(func() (server, client *tls.Config) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()

	roots := s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	quick := []tls.CurveID{tls.X25519}
	return &tls.Config{Certificates: s.TLS.Certificates}, &tls.Config{RootCAs: roots, CurvePreferences: quick}
})

// run starts the nodes, and runs a test in virtual time.
func (m *model) run(t *testing.T, test func(*testing.T)) {
	t.Helper()
	serverTLS, clientTLS := testCertificate()

	synctest.Test(t, func(t *testing.T) { // not check.Bubble, which would add a module to those of the client's users
		m.t = t
		m.net = memnet.New()
		m.trust = clientTLS
		m.began = time.Now()
		m.random = rand.New(rand.NewPCG(1, 2))
		m.addresses = cmp.Or(m.addresses, 1)
		m.protocol = cmp.Or(m.protocol, plainHTTP1)

		t.Cleanup(func() { time.Sleep(time.Hour) }) // lets the dials and the work of the nodes end
		for address := range m.addresses {
			m.serve(address, serverTLS)
		}
		test(t)
	})
}

func hostOf(address int) string { return fmt.Sprintf("example.com:%d", 1+address) }

func (m *model) setRoundTrip(address int, roundTrip time.Duration) {
	m.net.Delay("client", hostOf(address), roundTrip/2)
	m.net.Delay(hostOf(address), "client", roundTrip/2)
}

func (m *model) serve(address int, config *tls.Config) {
	host := hostOf(address)
	m.setRoundTrip(address, m.roundTrip)
	listener, err := m.net.Node(host).Listen(host)
	if err != nil {
		m.t.Fatal(err)
	}

	server := &http.Server{
		Handler:   http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { m.handle(address, w, r) }),
		TLSConfig: config.Clone(),
		Protocols: new(http.Protocols),
		ErrorLog:  log.New(io.Discard, "", 0),
	}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetHTTP2(m.protocol == secureHTTP2)
	m.t.Cleanup(func() { server.Close() })

	costly := modelListener{listener, m, address}
	if m.protocol == plainHTTP1 {
		go server.Serve(costly)
	} else {
		go server.ServeTLS(costly, "", "")
	}
}

func (m *model) handle(address int, w http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body) // otherwise net/http does not notice that the client leaves
	w.Header().Set("X-Kgs-Node", "n1")
	if m.respond != nil && m.respond(address, w, r) {
		return
	}

	m.work(m.requestCost)
	io.WriteString(w, `{"keyspace":"default","keys":["abcdef"],"receipt":"r"}`)
}

// work waits for the CPU, and uses it.
func (m *model) work(cost time.Duration) {
	m.mu.Lock()
	done := time.Now().Add(max(time.Until(m.cpuFreeAt), 0) + cost)
	m.cpuFreeAt = done
	m.mu.Unlock()

	time.Sleep(time.Until(done))
}

// chance returns true once in n times.
func (m *model) chance(n int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.random.IntN(n) == 0
}

func (m *model) elapsed() time.Duration { return time.Since(m.began) }

type modelListener struct {
	net.Listener
	model   *model
	address int
}

// Accept charges for each connection, and keeps the frozen ones from the server.
func (l modelListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.model.isFrozen == nil || !l.model.isFrozen(l.address) {
			return &costlyConn{Conn: conn, model: l.model}, nil
		}
	}
}

// A costlyConn uses the CPU before its first read.
type costlyConn struct {
	net.Conn
	model  *model
	isPaid atomic.Bool
}

func (c *costlyConn) Read(p []byte) (int, error) {
	if !c.isPaid.Swap(true) {
		c.model.work(c.model.connCost)
	}
	return c.Conn.Read(p)
}

// client returns a client for all addresses.
func (m *model) client(timeout time.Duration) *Client {
	config := Config{Timeout: timeout, MaxCalls: m.maxCalls}
	if m.protocol != plainHTTP1 {
		config.TLS = m.trust
	}
	for address := range m.addresses {
		config.Addrs = append(config.Addrs, hostOf(address))
	}

	c, err := New(config)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(c.Close)

	for _, n := range c.nodes {
		n.http.Load().Transport.(*connections).transport().Proxy = nil
		n.dialer.Lookup = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
		n.dialer.Dial = func(ctx context.Context, _, addr string) (net.Conn, error) {
			if cost, ok := ctx.Value(callCostKey{}).(*callCost); ok {
				cost.dials.Add(1)
			}
			return m.net.Node("client").Dial(addr, dialTimeout)
		}
	}
	return c
}

// callCost is the result of a call, and what the client has done for it.
type callCost struct {
	began, took     time.Duration
	err             error
	requests, dials atomic.Int32
}

type callCostKey struct{}

type operation func(context.Context, *Client) error

func takeOne(ctx context.Context, c *Client) error {
	_, err := c.Take(ctx, "", 1)
	return err
}

func createLink(ctx context.Context, c *Client) error {
	_, err := c.CreateLink(ctx, NewLink{URL: "https://a.example/"})
	return err
}

// within gives each call of op a deadline.
func within(timeout time.Duration, op operation) operation {
	return func(ctx context.Context, c *Client) error {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return op(ctx, c)
	}
}

// call runs one call.
func (m *model) call(c *Client, op operation) *callCost {
	cost := &callCost{began: m.elapsed()}
	ctx := context.WithValue(m.t.Context(), callCostKey{}, cost)
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { cost.requests.Add(1) }})

	cost.err = op(ctx, c)
	cost.took = m.elapsed() - cost.began
	return cost
}

// burst runs calls at the same time.
func (m *model) burst(c *Client, count int, op operation) calls {
	all := make(calls, count)
	var running sync.WaitGroup
	for i := range all {
		running.Go(func() { all[i] = m.call(c, op) })
	}
	running.Wait()
	return all
}

// arrive starts calls at random times, without waiting for earlier ones. rate is per second.
func (m *model) arrive(clients []*Client, span time.Duration, rate func() float64, op operation) (all calls) {
	random := rand.New(rand.NewPCG(3, 4))
	var mu sync.Mutex
	var running sync.WaitGroup

	for m.elapsed() < span {
		time.Sleep(time.Duration(random.ExpFloat64() / rate() * float64(time.Second)))
		c := clients[random.IntN(len(clients))]
		running.Go(func() {
			cost := m.call(c, op)

			mu.Lock()
			defer mu.Unlock()
			all = append(all, cost)
		})
	}

	running.Wait()
	return all
}

// steady is a rate for arrive.
func steady(rate float64) func() float64 { return func() float64 { return rate } }

type calls []*callCost

// since returns the calls that began at that time or later.
func (all calls) since(then time.Duration) (later calls) {
	for _, c := range all {
		if c.began >= then {
			later = append(later, c)
		}
	}
	return later
}

type totals struct {
	calls, failed, slow, requests, dials int
	mostRequests, mostDials              int // of one call
	longest                              time.Duration
	firstErr                             error
}

func (all calls) sum() (sum totals) {
	for _, c := range all {
		requests := int(c.requests.Load())
		dials := int(c.dials.Load())

		sum.calls++
		sum.longest = max(sum.longest, c.took)
		sum.requests += requests
		sum.dials += dials
		sum.mostRequests = max(sum.mostRequests, requests)
		sum.mostDials = max(sum.mostDials, dials)

		if c.err != nil {
			sum.failed++
			sum.firstErr = cmp.Or(sum.firstErr, c.err)
		} else if c.took > time.Second {
			sum.slow++
		}
	}
	return sum
}

// atMost reports a count or a time that is over its limit.
func atMost[T int | time.Duration](t *testing.T, what string, got, limit T) {
	t.Helper()
	if got > limit {
		t.Errorf("%s: got %v, want at most %v", what, got, limit)
	}
}

// allSucceed reports failed calls, and calls that took longer than limit.
func allSucceed(t *testing.T, all calls, limit time.Duration) {
	t.Helper()
	sum := all.sum()
	if sum.failed > 0 {
		t.Errorf("%d of %d calls have failed, such as: %v", sum.failed, sum.calls, sum.firstErr)
	}
	atMost(t, "the longest call", sum.longest, limit)
}
