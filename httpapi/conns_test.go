package httpapi

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A connection above the limit displaces the one that has been idle the longest. The log mentions it once.
func TestServeBoundsConnections(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		logged := make(chan string, 8)
		s := serverWith(t, Config{
			Service:  newNode(t),
			MaxConns: 2,
			Logger:   hclog.New(&hclog.LoggerOptions{Output: lines(logged)}),
		})
		dial := serveInMemory(t, s)
		ask := func(conn net.Conn) {
			t.Helper()
			io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			check.NoError(t, err)
			check.Equal(t, response.StatusCode, http.StatusOK)
			time.Sleep(time.Millisecond) // the next connection is idle later
		}
		counted := func(n string) {
			t.Helper()
			synctest.Wait()
			page := send(t, s, "GET", "/metrics", "").Body.String()
			if !strings.Contains(page, "kgs_http_connections "+n+"\n") ||
				!strings.Contains(page, "kgs_http_connections_limit 2\n") {
				t.Errorf("not %s of 2 connections are counted: %s", n, page)
			}
		}
		open := []net.Conn{dial(), dial()}
		for _, conn := range open {
			ask(conn)
		}
		counted("2")
		for range 3 {
			another := dial()
			ask(another)
			if n, err := open[0].Read(make([]byte, 1)); n != 0 || err != io.EOF {
				t.Errorf("the connection that has been idle the longest is open: %d, %v", n, err)
			}
			open = append(open[1:], another)
		}
		check.Contains(t, <-logged, "new clients must wait: connections=2")
		for _, conn := range open {
			conn.Close()
		}
		counted("0")
		if len(logged) > 0 {
			t.Errorf("logged again: %s", <-logged)
		}
	})
}

type lines chan string

func (l lines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

// A batch whose body does not arrive releases its slot.
func TestSlowBatchIsGivenUp(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		dial := serveInMemory(t, s)
		for range 2 * s.config.MaxBatches {
			conn := dial()
			io.WriteString(conn, "POST /v1/links/batch HTTP/1.1\r\nHost: x\r\nContent-Length: 1000\r\n\r\n{")
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			check.NoError(t, err)
			if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusRequestTimeout ||
				!strings.Contains(string(body), `"body_too_slow"`) {
				t.Fatalf("got %d %s, want 408 body_too_slow", response.StatusCode, body)
			}
			conn.Close()
		}
		wantUnasked(t, node)
	})
}

// An announced Content-Length uses no memory before the body arrives.
func TestBodyMemoryFollowsItsBytes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		body := &firstRead{Reader: strings.NewReader(`{"url":"https://go.dev/"}`)}
		r := httptest.NewRequest("POST", "/v1/links", body)
		r.ContentLength = request.MaxBody
		sendRequest(t, newServer(t, newNode(t)), r).wantStatus(201)
		if body.room > 2*(16<<10) {
			t.Errorf("%d bytes were made ready, want at most 32 KiB", body.room)
		}
	})
}

type firstRead struct {
	io.Reader
	once sync.Once
	room int
}

func (r *firstRead) Read(p []byte) (int, error) {
	r.once.Do(func() { r.room = len(p) })
	return r.Reader.Read(p)
}

// Headers that protect browsers from responses not meant for them.
func TestSecurityHeaders(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, linksByKey{"aB3xZ9": {Url: "https://go.dev/"}}))
		for _, r := range []struct{ method, path string }{
			{"POST", "/v1/keys"}, {"GET", "/v1/cluster"}, {"GET", "/v1/nothing"}, {"DELETE", "/v1/keys"}, {"OPTIONS", "/v1/keys"},
			{"GET", "/metrics"}, {"GET", "/readyz"}, {"GET", "/no-such-link"}, {"GET", "/a/b"}, {"POST", "/a"}, {"GET", "/ui/"},
		} {
			got := send(t, s, r.method, r.path, "")
			got.wantHeader("X-Content-Type-Options", "nosniff").wantHeader("Referrer-Policy", "no-referrer")
		}
		redirect := send(t, s, "GET", "/aB3xZ9", "").wantStatus(302)
		if redirect.Header().Get("Referrer-Policy") != "" {
			t.Error("a redirect hides from its target where it was")
		}
	})
}

// Neither connections without a request nor such with half a header keep out others. If all connections are
// busy, a new one gets the place of the first that has been answered.
func TestNewClientsFindAConnection(t *testing.T) {
	t.Parallel()
	for name, sent := range map[string]string{
		"unused": "", "half a header": "GET /livez HTTP/1.1\r\nHo", "busy": "GET /v1/keyspaces HTTP/1.1\r\nHost: x\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				node := hookedNode(t, func(context.Context, string) { time.Sleep(4 * time.Second) })
				s := serverWith(t, Config{Service: node, MaxConns: 8})
				dial := serveInMemory(t, s)
				for range 8 {
					conn := dial()
					defer conn.Close()
					io.WriteString(conn, sent)
					go io.Copy(io.Discard, conn)
				}
				synctest.Wait()
				probe := dial()
				defer probe.Close()
				began := time.Now()
				io.WriteString(probe, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
				response, err := http.ReadResponse(bufio.NewReader(probe), nil)
				check.NoError(t, err)
				check.Equal(t, response.StatusCode, http.StatusOK)
				if waited := time.Since(began); waited > 5*time.Second+50*time.Millisecond {
					t.Errorf("it waited %v, want at most about 5s", waited)
				}
			})
		})
	}
}

// Once new clients displace others, a client that pauses between requests is asked to close its connection, so
// that none of its requests is lost. Clients without pauses keep theirs.
func TestPausingClientsLeaveCrowdedServers(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t), MaxConns: 2})
		dial := serveInMemory(t, s)
		last := func(conn net.Conn) bool {
			t.Helper()
			io.WriteString(conn, "GET /livez HTTP/1.1\r\nHost: x\r\n\r\n")
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			check.NoError(t, err)
			io.Copy(io.Discard, response.Body)
			time.Sleep(time.Millisecond) // the next connection is idle later
			return response.Close
		}
		displaced, pausing := dial(), dial()
		if last(displaced) || last(pausing) {
			t.Error("connections are closed although there is room")
		}
		time.Sleep(2 * time.Second)
		busy := dial()
		for range 2 {
			if last(busy) {
				t.Error("a client without pauses must connect again")
			}
		}
		if !last(pausing) {
			t.Error("the next request of a client that pauses may be lost")
		}
		time.Sleep(2 * time.Minute)
		another := dial()
		time.Sleep(2 * time.Second)
		if last(another) {
			t.Error("clients that pause must connect again although there has been room for a while")
		}
		for _, conn := range []net.Conn{displaced, pausing, busy, another} {
			conn.Close()
		}
	})
}
