package httpapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var _ Service = (*cluster.Node)(nil)

func TestConfigReportsAllFaults(t *testing.T) {
	_, err := New(Config{BaseURL: "ftp://x", OwnHosts: []string{"a:b"}, MaxConns: -1})
	check.Error(t, err, "no service", "base URL", "own host", "negative")
	for _, base := range []string{"kgs.example", "https://", "https://u@kgs.example", "https://kgs.example?x", "https://kgs.example/#x", "https://kgs.example:x"} {
		if (Config{Service: new(cluster.Node), BaseURL: base}).Validate() == nil {
			t.Errorf("base URL %q is accepted", base)
		}
	}
	for _, base := range []string{"", "https://kgs.example", "http://127.0.0.1:8080/", "https://kgs.example/s"} {
		if err := (Config{Service: new(cluster.Node), BaseURL: base}).Validate(); err != nil {
			t.Errorf("base URL %q: %v", base, err)
		}
	}
}

// closingListener tells when it has been closed. Dialing cannot tell, because another process may get the port.
type closingListener struct {
	*net.TCPListener
	closed func()
}

func (l closingListener) Close() error {
	defer l.closed()
	return l.TCPListener.Close()
}

// serve runs s on its own port. stop shuts it down and returns the result of Serve. refusing is closed with the port.
func serve(t *testing.T, s *Server) (address string, stop func() error, refusing <-chan struct{}) {
	t.Helper()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	check.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done, closed := make(chan error, 1), make(chan struct{})
	go func() { done <- s.Serve(ctx, closingListener{listener, sync.OnceFunc(func() { close(closed) })}) }()
	return "http://" + listener.Addr().String(), func() error {
		cancel()
		return <-done
	}, closed
}

// A running request completes, and new connections are refused.
func TestServeDrains(t *testing.T) {
	check.Leaks(t)
	entered, release := make(chan struct{}), make(chan struct{})
	node := newNodeInRealTime(t)
	node.hook = func(context.Context, string) {
		close(entered)
		<-release
	}
	s := serverWith(t, Config{Service: node, DrainTimeout: time.Hour})
	address, stop, refusing := serve(t, s)
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	answered := make(chan string, 1)
	go func() {
		response, err := postPatiently(transport, address+"/v1/keys", "")
		if err != nil {
			answered <- err.Error()
			return
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		answered <- string(body)
	}()
	<-entered
	stopped := make(chan error, 1)
	go func() { stopped <- stop() }()
	<-refusing
	send(t, s, "GET", "/readyz", "").wantStatus(503)
	select {
	case err := <-stopped:
		t.Fatalf("did not wait for the request: %v", err)
	default:
	}
	close(release)
	check.Contains(t, <-answered, `"keys":["`)
	check.NoError(t, <-stopped)
}

func TestServeCutsOffAfterTheDrainTimeout(t *testing.T) {
	check.Leaks(t)
	entered := make(chan struct{})
	node := newNodeInRealTime(t)
	node.hook = func(ctx context.Context, _ string) {
		close(entered)
		<-ctx.Done()
	}
	s := serverWith(t, Config{Service: node, DrainTimeout: time.Millisecond})
	address, stop, _ := serve(t, s)
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	failed := make(chan error, 1)
	go func() {
		response, err := postPatiently(transport, address+"/v1/keys", "")
		if err == nil {
			response.Body.Close()
		}
		failed <- err
	}()
	<-entered
	check.NoError(t, stop())
	if <-failed == nil {
		t.Error("the cut off request got an answer")
	}
}

func TestServeReportsAListenerThatFails(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check.NoError(t, err)
	listener.Close()
	check.Error(t, newServer(t, newNodeInRealTime(t)).Serve(t.Context(), listener))
}

func TestMetrics(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		send(t, s, "POST", "/v1/keys", "")
		send(t, s, "POST", "/v1/keys", "x")
		send(t, s, "GET", "/one-of-many-paths", "")
		send(t, s, "GET", "/v1/nope/nope", "")
		body := send(t, s, "GET", "/metrics", "").wantStatus(200).Body.String()
		for _, line := range []string{
			`kgs_http_requests_total{class="2xx",method="POST",route="/v1/keys"} 1`,
			`kgs_http_requests_total{class="4xx",method="POST",route="/v1/keys"} 1`,
			`kgs_http_requests_total{class="4xx",method="GET",route="/:key"} 1`,
			`kgs_http_requests_total{class="4xx",method="",route="none"} 1`,
			`kgs_http_request_duration_seconds_count{class="2xx",method="POST",route="/v1/keys"} 1`,
			`kgs_http_requests_running 1`,
			`kgs_build_info{version="dev"} 1`,
		} {
			if !strings.Contains(body, line+"\n") {
				t.Errorf("got\n%s\nwant the line %s", body, line)
			}
		}
		if strings.Contains(body, "one-of-many") {
			t.Error("a path is a label")
		}
	})
}

// reportingNode reports a given status.
type reportingNode struct {
	agreeableNode
	status cluster.Status
}

func (n reportingNode) Status(context.Context) (cluster.Status, error) { return n.status, nil }

func TestCluster(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := reportingNode{agreeableNode{newNode(t)}, cluster.Status{
			ClusterID: "c",
			Leader:    "n2",
			Term:      4,
			Applied:   9,
			Chain:     0xab,
			Nodes: []cluster.NodeStatus{
				{
					ID:          "n1",
					Role:        cluster.RoleFollower,
					HTTP:        "http://h:1",
					Cluster:     "h:2",
					Healthy:     true,
					Applied:     9,
					LastContact: 1500 * time.Microsecond,
				},
			},
		}}
		s := newServer(t, node)
		send(t, s, "GET", "/v1/cluster", "").wantStatus(200).wantBody(`{"cluster_id":"c","leader":"n2","term":4,"nodes":[{"id":"n1","role":"follower",` +
			`"http":"http://h:1","cluster":"h:2","healthy":true,"applied_index":9,"last_contact_ms":1}],"digest":{"index":9,"chain":"00000000000000ab"},"no_geoip":true,` +
			`"warnings":[],"warnings_incomplete":true}` + "\n")
		send(t, s, "POST", "/v1/cluster/nodes", `{"id":"n4","disk_id":"d","http":"http://h:3","cluster":"h:4","non_voter":true}`).wantStatus(200)
		want := cluster.JoinRequest{ID: "n4", DiskID: "d", HTTP: "http://h:3", Cluster: "h:4", NonVoter: true}
		if got := node.argsOf("Join")[0]; got != want {
			t.Errorf("asked for %+v, want %+v", got, want)
		}
		for query, force := range map[string]bool{"": false, "?force=false": false, "?force=true": true} {
			send(t, s, "DELETE", "/v1/cluster/nodes/n4"+query, "").wantStatus(204).wantBody("")
			if got := node.argsOf("Remove")[1]; got != force {
				t.Errorf("%q asks with force %v, want %v", query, got, force)
			}
		}
		send(t, s, "POST", "/v1/cluster/transfer", "").wantStatus(200).wantBody(`{"leader":"n2"}` + "\n")
		send(t, s, "POST", "/v1/cluster/transfer", `{"to":"n3"}`).wantStatus(200).wantBody(`{"leader":"n2"}` + "\n") // n3 has lost the election
		node.err = cluster.ErrRefused
		send(t, s, "DELETE", "/v1/cluster/nodes/n4", "").wantProblem(409, "refused")
	})
}

func TestClock(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		now := time.Date(2026, 11, 24, 21, 14, 17, 0, time.UTC)
		node := reportingNode{
			agreeableNode: agreeableNode{newNode(t)},
			status: cluster.Status{Clock: cluster.Clock{Cluster: now.Add(time.Hour), Nodes: now}, Nodes: []cluster.NodeStatus{{
				ID:         "n1",
				Role:       cluster.RoleLeader,
				ClockAhead: -time.Second,
			}}},
		}
		s := newServer(t, node)
		status := send(t, s, "GET", "/v1/cluster", "").wantStatus(200).Body.String()
		for _, want := range []string{`"clock":{"cluster":"2026-11-24T22:14:17.000Z","nodes":"2026-11-24T21:14:17.000Z"}`, `"clock_ahead_ms":-1000`} {
			if !strings.Contains(status, want) {
				t.Errorf("no %s in %s", want, status)
			}
		}

		s = newServer(t, steppingNode{node.testNode})
		send(t, s, "PUT", "/v1/cluster/clock", `{"time":"2026-11-24T21:14:17Z"}`).wantStatus(200).wantBody(`{"changed":5,"next_cursor":"Yg"}` + "\n")
		send(t, s, "PUT", "/v1/cluster/clock", `{"time":"2026-11-24T21:14:17Z","cursor":"Yg"}`).wantStatus(200).wantBody(`{"changed":2,"next_cursor":null}` + "\n")
		if got := node.argsOf("SetClock"); !got[0].(time.Time).Equal(now) || got[1] != "b" {
			t.Errorf("asked for %v, want %v and b", got, now)
		}
	})
}

// steppingNode needs two calls to set the clock, like a node with millions of links.
type steppingNode struct{ *testNode }

func (n steppingNode) SetClock(ctx context.Context, now time.Time, from string) (cluster.ClockSet, error) {
	set := cluster.ClockSet{Changed: 5, Next: "b", Index: 20}
	if from != "" {
		set = cluster.ClockSet{Changed: 2, Index: 21}
	}
	return set, n.enter(ctx, "SetClock", now, from)
}
