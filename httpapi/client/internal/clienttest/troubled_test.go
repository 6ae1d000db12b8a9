package clienttest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// Every method succeeds in time if one node is healthy, whatever is wrong with the others or with a
// connection.
func TestHealthyNodeAnswersInTime(t *testing.T) {
	for method := range reflect.TypeFor[*client.Client]().Methods() {
		if methods[method.Name] == nil && method.Name != "Close" {
			t.Errorf("%s is not tried", method.Name)
		}
	}
	for trouble, nodes := range map[string]nodes{
		"silent node":                        {{silent}, {healthy}},
		"two silent nodes":                   {{silent}, {silent}, {healthy}},
		"node without a leader":              {{leaderless}, {healthy}},
		"rate limit":                         {{limited}, {healthy}},
		"dead connection":                    {{healthy}},
		"silent node behind the address":     {{silent, healthy}},
		"leaderless node behind the address": {{leaderless, healthy}},
	} {
		for _, timeout := range []time.Duration{time.Second, client.DefaultTimeout} {
			for _, http2 := range []bool{false, true} {
				if testing.Short() && http2 != (timeout == time.Second) { // each timeout and each protocol once
					continue
				}
				t.Run(fmt.Sprintf("%s, %v, HTTP/2 %v", trouble, timeout, http2), func(t *testing.T) {
					check.Bubble(t, func(t *testing.T) {
						network := serve(t, http2, nodes)
						for name := range methods {
							c, lose := network.client(t, client.Config{Timeout: timeout})
							if trouble == "dead connection" {
								must(c.ClusterStatus(t.Context()))(t)
								lose()
							}
							ctx, cancel := context.WithTimeout(t.Context(), timeout)
							if err := try(ctx, name, c); err != nil {
								t.Errorf("%s: %v", name, err)
							}
							cancel()
						}
					})
				})
			}
		}
	}
}

// If a call has no time for a second node, the next call starts with that node.
func TestHurriedCallsLeaveASilentNode(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _ := serve(t, false, nodes{{silent}, {healthy}}).client(t, client.Config{Timeout: 100 * time.Millisecond})
		if _, err := c.GetLink(t.Context(), "mine"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a silent node: got %v, want context.DeadlineExceeded", err)
		}
		for range 3 {
			must(c.GetLink(t.Context(), "mine"))(t)
		}
	})
}

// A few slow responses must not cause new connections. Under load, these would slow down more responses.
func TestSlowAnswersKeepConnections(t *testing.T) {
	inMemory(t, client.Config{Timeout: time.Second}, func(t *testing.T, n *network, c *client.Client) {
		slow := 10
		if testing.Short() {
			slow = 2
		}
		var all sync.WaitGroup
		for range 20 {
			all.Go(func() {
				for range 30 * slow {
					must(c.GetLink(t.Context(), "quick"))(t)
				}
			})
		}
		for range slow {
			must(c.GetLink(t.Context(), "slow"))(t)
		}
		all.Wait()
		if n.dials.Load() > 100 {
			t.Errorf("%d connections, want at most 100", n.dials.Load())
		}
	}, func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(20 * time.Millisecond)
		if r.URL.Path == "/v1/links/slow" {
			select {
			case <-time.After(600 * time.Millisecond): // until the client has tried again
			case <-r.Context().Done():
			}
		}
		linked(w, r)
	})
}

// nodes are the nodes behind each address of a Client. Each new connection to an address leads to the next
// node there.
type nodes [][]func(*testing.T) http.Handler

// healthy serves a node with what methods needs.
func healthy(t *testing.T) http.Handler {
	server := serverOf(t, startCluster(t, 1, time.Second).Node("n1"))
	for _, request := range [][2]string{
		{"/v1/links", `{"alias":"mine","url":"https://a.example/"}`},
		{"/v1/links", `{"alias":"old","url":"https://a.example/"}`},
		{"/v1/keyspaces", `{"name":"v","alphabet":"crockford32","length":12,"redeemable":true}`},
	} {
		r, w := httptest.NewRequest("POST", request[0], strings.NewReader(request[1])), httptest.NewRecorder()
		r.Header.Set("Content-Type", "application/json")
		if server.ServeHTTP(w, r); w.Code != http.StatusCreated {
			t.Fatalf("%s: %s", request, w.Body)
		}
	}
	return server
}

// leaderless waits for a leader until the deadline.
func leaderless(t *testing.T) http.Handler {
	c := startCluster(t, 3, time.Second)
	c.Stop("n2")
	c.Stop("n3")
	time.Sleep(time.Minute)
	return serverOf(t, c.Node("n1"))
}

func silent(*testing.T) http.Handler {
	return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body) // otherwise net/http does not notice that the client disconnects
		<-r.Context().Done()
	})
}

func limited(*testing.T) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	})
}

// network is an in-memory network for virtual time.
type network struct {
	*memnet.Net
	nodes     nodes
	protocols http.Protocols
	dials     atomic.Int32
}

func serve(t *testing.T, http2 bool, nodes nodes) *network {
	t.Helper()
	n := &network{Net: memnet.New(), nodes: nodes}
	n.protocols.SetHTTP1(!http2)
	n.protocols.SetUnencryptedHTTP2(http2)
	for i, behind := range nodes {
		for j, handler := range behind {
			name := fmt.Sprintf("%d:80/%d", i, j)
			listener := must(n.Node(name).Listen(name))(t)
			server := &http.Server{Handler: handler(t), Protocols: &n.protocols}
			go server.Serve(listener)
			t.Cleanup(func() { server.Close() })
		}
	}
	return n
}

// client returns a client for all addresses. After lose, everything sent on its existing connections is lost,
// as with a firewall that has dropped their state.
func (n *network) client(t *testing.T, config client.Config) (c *client.Client, lose func()) {
	t.Helper()
	for i := range n.nodes {
		config.Addrs = append(config.Addrs, fmt.Sprintf("http://%d", i))
	}
	var lost atomic.Pointer[atomic.Bool]
	lost.Store(new(atomic.Bool))
	var dialled atomic.Int32
	if config.HTTPClient == nil {
		config.HTTPClient = &http.Client{}
	}
	config.HTTPClient.Transport = &http.Transport{
		Protocols:           &n.protocols,
		IdleConnTimeout:     time.Minute,
		MaxIdleConnsPerHost: 64,
		DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
			n.dials.Add(1)
			behind := n.nodes[addr[0]-'0']
			name := fmt.Sprintf("%s/%d", addr, int(dialled.Add(1)-1)%len(behind))
			conn, err := n.Node("client").Dial(name, time.Second)
			return lossy{conn, lost.Load()}, err
		},
	}
	c = must(client.New(config))(t)
	t.Cleanup(c.Close)
	return c, func() { lost.Swap(new(atomic.Bool)).Store(true) }
}

type lossy struct {
	net.Conn
	lost *atomic.Bool
}

func (c lossy) Write(p []byte) (int, error) {
	if c.lost.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}
