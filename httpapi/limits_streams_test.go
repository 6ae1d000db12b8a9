package httpapi

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// smallStreamLimit has room for 60 requests with short headers.
const smallStreamLimit = 2 << 20

// overHTTP2 serves a node with smallStreamLimit. Each call of connect returns another client.
func overHTTP2(t *testing.T, config func(t *testing.T) Config, try func(t *testing.T, connect func() *streamClient)) {
	certified := httptest.NewTLSServer(nil) // provides a certificate
	defer certified.Close()
	trust := certified.Client().Transport.(*http.Transport).TLSClientConfig

	check.Bubble(t, func(t *testing.T) {
		c := config(t)
		c.TLS = &tls.Config{Certificates: certified.TLS.Certificates}
		s := serverWith(t, c)
		s.router.Streams = conns.NewStreams(smallStreamLimit, receiveWindow, s.metrics.Evicted)
		dial := serveInMemory(t, s)

		try(t, func() *streamClient {
			client := &streamClient{t: t}
			client.transport = &http.Transport{
				TLSClientConfig:   trust.Clone(),
				ForceAttemptHTTP2: true,
				HTTP2:             &http.HTTP2Config{MaxReceiveBufferPerStream: 16},
				DialContext: func(context.Context, string, string) (net.Conn, error) {
					client.dials.Add(1)
					return dial(), nil
				},
			}
			t.Cleanup(client.transport.CloseIdleConnections)

			check.NoError(t, client.send(1, "GET", "/livez", "")()) // opens the connection
			return client
		})
	})
}

// streamClient has so small a window that a response stays in the server until it is read.
type streamClient struct {
	t         *testing.T
	transport *http.Transport
	dials     atomic.Int32
	refusals  atomic.Int32 // responses with the status 503
}

// send sends requests at the same time. read takes their responses, and returns one of the errors.
func (c *streamClient) send(count int, method, path, header string) (read func() error) {
	var failure atomic.Pointer[error]
	var requests sync.WaitGroup
	mayRead := make(chan struct{})

	for range count {
		r := check.Must(http.NewRequest(method, "https://example.com"+path, nil))
		if name, value, ok := strings.Cut(header, ": "); ok {
			r.Header.Set(name, value)
		}

		requests.Go(func() {
			response, err := c.transport.RoundTrip(r)
			if err == nil {
				defer response.Body.Close()
				if response.StatusCode == http.StatusServiceUnavailable {
					c.refusals.Add(1)
				}
				<-mayRead
				_, err = io.Copy(io.Discard, response.Body)
			}
			if err != nil {
				failure.Store(&err)
			}
		})
	}
	synctest.Wait()

	return func() error {
		close(mayRead)
		requests.Wait()
		if err := failure.Load(); err != nil {
			return *err
		}
		return nil
	}
}

func withTokens(t *testing.T) Config { return Config{Service: newNode(t), Auth: true} }

// The oldest requests give way, so those who do not read cannot lock out those who do.
func TestP16_UnreadResponsesTakeBoundedMemory(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		count        int
		path, header string
	}{
		"a visit":          {40, "/no-such-link", ""},
		"a large response": {40, "/docs", ""},
		"no route":         {40, "/a/b/c", ""},
		"no token":         {40, "/v1/links", ""},
		"a wrong token":    {40, "/v1/links", "Authorization: Bearer wrong"},
		"a wrong header":   {40, "/v1/links", "X-Kgs-Timeout: soon"},
		"long headers":     {22, "/no-such-link", "Cookie: " + strings.Repeat("a", 28<<10)},
	} {
		t.Run(name, func(t *testing.T) {
			overHTTP2(t, withTokens, func(t *testing.T, connect func() *streamClient) {
				readOlder := connect().send(tt.count, "GET", tt.path, tt.header)
				time.Sleep(10 * time.Second)
				newer := connect()
				readNewer := newer.send(tt.count, "GET", tt.path, tt.header)

				check.NoError(t, readNewer())
				check.Equal(t, newer.refusals.Load(), 0)
				check.Error(t, readOlder())
			})
		})
	}
}

// A visit that is cut off may have been counted, so new visits are refused instead.
func TestP16_RecentVisitsKeepTheirConnections(t *testing.T) {
	t.Parallel()
	overHTTP2(t, withTokens, func(t *testing.T, connect func() *streamClient) {
		older, newer := connect(), connect()
		readOlder := older.send(50, "GET", "/no-such-link", "")
		time.Sleep(2 * time.Second)
		readNewer := newer.send(50, "GET", "/no-such-link", "")

		check.NoError(t, readNewer())
		check.NoError(t, readOlder())
		check.Equal(t, older.refusals.Load(), 0)
		check.NotEqual(t, newer.refusals.Load(), 0)

		// The room comes back.
		time.Sleep(time.Second)
		check.NoError(t, older.send(50, "GET", "/no-such-link", "")())
		check.Equal(t, older.refusals.Load(), 0)
	})
}

// A refusal has no body, so it does not stay in the server, however small the client's window is.
func TestP16_RefusalsTakeNoMemory(t *testing.T) {
	t.Parallel()
	overHTTP2(t, withTokens, func(t *testing.T, connect func() *streamClient) {
		readServed := connect().send(80, "GET", "/no-such-link", "")

		// The connection is reused, although it has room for only 250 open streams.
		refused := connect()
		var reads []func() error
		for range 3 {
			reads = append(reads, refused.send(200, "GET", "/no-such-link", ""))
		}
		check.Equal(t, refused.dials.Load(), 1)

		for _, read := range append(reads, readServed) {
			check.NoError(t, read())
		}
	})
}

// Only open streams count, and the first of each connection does not.
func TestP16_OrdinaryVisitorsKeepTheirConnections(t *testing.T) {
	t.Parallel()
	overHTTP2(t, withTokens, func(t *testing.T, connect func() *streamClient) {
		reads := []func() error{connect().send(5, "GET", "/no-such-link", "")}
		for range 70 {
			reads = append(reads, connect().send(1, "GET", "/no-such-link", ""))
		}

		proxy := connect()
		for range 5 {
			check.NoError(t, proxy.send(40, "GET", "/no-such-link", "")())
		}

		for _, read := range reads {
			check.NoError(t, read())
		}
	})
}

// stalledTokens is a node that needs a second to check a token.
type stalledTokens struct {
	*testNode
	err error
}

func (n stalledTokens) Authenticate(context.Context, string) (fsm.Bearer, error) {
	time.Sleep(time.Second)
	return fsm.Bearer{Role: pb.Role_READ}, n.err
}

// During a stall, the calls of a service pile up. They share its connection, and keep it even if all
// of them are refused.
func TestP9_PiledUpCallsKeepTheirConnection(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		auth      bool
		fault     error
		rateLimit float64
	}{
		"a valid token":               {auth: true},
		"no leader":                   {auth: true, fault: cluster.ErrNoLeader},
		"a rate limit":                {auth: true, rateLimit: 1},
		"a rate limit without tokens": {rateLimit: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var token string
			stalled := func(t *testing.T) Config {
				n := newNode(t)
				token = n.tokenFor(pb.Role_READ)
				return Config{Service: stalledTokens{n, tt.fault}, Auth: tt.auth, RateLimit: tt.rateLimit}
			}

			overHTTP2(t, stalled, func(t *testing.T, connect func() *streamClient) {
				service := connect()
				read := service.send(250, "GET", "/v1/links/no-such-link", "Authorization: Bearer "+token)
				time.Sleep(2 * time.Second)

				check.NoError(t, read())
				check.Equal(t, service.dials.Load(), 1)
			})
		})
	}
}

// With a short X-Kgs-Timeout, any client can keep a healthy node from checking an invented token.
func TestP16_UncheckedTokensTakeBoundedMemory(t *testing.T) {
	t.Parallel()
	tooLate := func(t *testing.T) Config {
		return Config{Service: stalledTokens{newNode(t), context.DeadlineExceeded}, Auth: true}
	}

	overHTTP2(t, tooLate, func(t *testing.T, connect func() *streamClient) {
		read := connect().send(100, "GET", "/v1/links", "Authorization: Bearer "+fsm.NewToken())
		time.Sleep(2 * time.Second)

		check.Error(t, read())
	})
}
