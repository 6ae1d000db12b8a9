package status

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// cutOffStatus is what n3 reports while the others report clitest.Status.
const cutOffStatus = `{"cluster_id":"c1","leader":"","term":3,"nodes":[` +
	`{"id":"n1","http":"http://h1:1","cluster":"h1:2"},` +
	`{"id":"n2","http":"http://h2:1","cluster":"h2:2"},` +
	`{"id":"n3","applied_index":90}],"warnings":[]}`

const caveat = "this is only the view of n3, which may be cut off from n1 and n2: "

// partition returns three nodes, of which the first is cut off.
func partition() []http.Handler {
	node := func(id, status string, readyz int) http.Handler {
		mux := http.NewServeMux()
		mux.Handle("/v1/cluster", clitest.Answer(200, status))
		mux.HandleFunc("/readyz", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Kgs-Node", id)
			w.Header().Set("X-Kgs-Voters", "n1,n2,n3")
			w.WriteHeader(readyz)
		})
		return mux
	}
	return []http.Handler{node("n3", cutOffStatus, 503), node("n1", clitest.Status, 200), node("n2", clitest.Status, 200)}
}

func listed(t *testing.T, nodes ...http.Handler) string {
	var addrs []string
	for _, node := range nodes {
		addrs = append(addrs, clitest.API(t, map[string]http.HandlerFunc{"/": node.ServeHTTP}))
	}
	return strings.Join(addrs, ",")
}

func inTurn(nodes []http.Handler) func() http.Handler {
	var turns atomic.Int32
	return func() http.Handler { return nodes[int(turns.Add(1)-1)%len(nodes)] }
}

func behindProxy(t *testing.T, nodes ...http.Handler) string {
	next := inTurn(nodes)
	return listed(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { next().ServeHTTP(w, r) }))
}

func behindTCPBalancer(t *testing.T, nodes ...http.Handler) string {
	type nodeKey struct{}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Context().Value(nodeKey{}).(http.Handler).ServeHTTP(w, r)
	}))

	next := inTurn(nodes)
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, nodeKey{}, next())
	}

	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// firstWatched returns the first block of --watch.
func firstWatched(t *testing.T, addr string) string {
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()

	out := &watched{until: "NODE", then: stop}
	check.Equal(t, kgs.RunIO(ctx, []string{"cluster", "status", "--watch", "--timeout=1m", "--addr", addr}, nil, out, out), cli.ExitOK)
	return out.text.String()
}

func TestCommandsLookPastACutOffNode(t *testing.T) {
	want := kgs.Run(t, "", "cluster", "status", "--addr", listed(t, partition()[1])).Want(t, cli.ExitOK).Stdout
	check.Contains(t, want, "leader n1")

	for name, serve := range map[string]func(*testing.T, ...http.Handler) string{
		"all addresses":  listed,
		"an HTTP proxy":  behindProxy,
		"a TCP balancer": behindTCPBalancer,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := func() string { return serve(t, partition()...) }

			check.Equal(t, kgs.Run(t, "", "cluster", "status", "--addr", addr()).Want(t, cli.ExitOK).Stdout, want)
			check.Equal(t, kgs.Run(t, "", "cluster", "status", "--json", "--addr", addr()).Want(t, cli.ExitOK).Stdout, clitest.Status+"\n")
			check.Contains(t, firstWatched(t, addr()), want)

			got := kgs.Run(t, "", "cluster", "status", "--check", "--addr", addr())
			check.Equal(t, got.Code, cli.ExitServer)
			check.Contains(t, got.Stderr, "needs attention: n3 is unhealthy\n")

			got = kgs.Run(t, "", "cluster", "check", "--timeout=1ms", "--addr", addr())
			check.Equal(t, got.Code, cli.ExitServer)
			check.Contains(t, got.Stderr, "these voters are not ready: n3\n")
		})
	}
}

func TestEveryAddressOfANameIsAsked(t *testing.T) {
	nodes := partition()
	_, port := splitURL(listed(t, nodes[0]))
	listener, err := net.Listen("tcp", "127.0.0.2:"+port)
	if err != nil {
		t.Skip("no second loopback address: ", err)
	}

	second := &http.Server{Handler: nodes[1]}
	go second.Serve(listener)
	defer second.Close()

	others := fanOut{
		addrs:  []string{"http://localhost:" + port},
		within: time.Minute,
		lookup: func(context.Context, string) ([]string, error) { return []string{"127.0.0.1", "127.0.0.2"}, nil },
	}

	got, err := preferMajority(t.Context(), others, "", client.ClusterStatus{}, nil)
	check.NoError(t, err)
	check.Equal(t, got.Leader, "n1")
	check.Equal(t, len(addOtherNodes(t.Context(), others, nil)), 2)
}

func TestCommandsSayWhoseViewTheyShow(t *testing.T) {
	addr := listed(t, partition()[0]) + "," + ports.Reserve(t)
	const how = "ask there with 'kgs status --addr http://h1:1,http://h2:1'\n"

	got := kgs.Run(t, "", "cluster", "status", "--check", "--addr", addr).Want(t, cli.ExitServer)
	check.Contains(t, got.Stdout, "\nno majority: ", caveat+how)
	check.Contains(t, got.Stderr, caveat+how)
	check.Contains(t, firstWatched(t, addr), caveat+how)
	check.Contains(t, kgs.Run(t, "", "cluster", "check", "--timeout=1ms", "--addr", addr).Want(t, cli.ExitServer).Stderr, caveat)
}

func TestCheckHearsUnreadyNodesBehindOneAddress(t *testing.T) {
	const ofTwo = "only the view of n4 and n5, which may be cut off from n1, n2 and n3"
	for _, tt := range []struct{ unready, ready, want string }{
		{"n5 n4", "n1 n2 n3", "these voters are not ready: n4, n5\n"},
		{"n5 n4", "", ofTwo},
		{"n1 n2 n3 n4 n5", "", "[-]disk full\n"},
	} {
		var nodes []http.Handler
		for id := range strings.FieldsSeq(tt.unready + " " + tt.ready) {
			nodes = append(nodes, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("X-Kgs-Node", id)
				w.Header().Set("X-Kgs-Voters", "n1,n2,n3,n4,n5")
				if strings.Contains(tt.unready, id) {
					http.Error(w, "[-]disk full", http.StatusServiceUnavailable)
				}
			}))
		}

		t.Run(tt.want, func(t *testing.T) {
			got := kgs.Run(t, "", "cluster", "check", "--timeout=1ms", "--addr", behindProxy(t, nodes...)).Want(t, cli.ExitServer)
			check.Contains(t, got.Stderr, tt.want)
		})
	}
}

func TestWhichStatusIsShown(t *testing.T) {
	edited := func(status string, oldNew ...string) http.Handler {
		return clitest.Answer(200, strings.NewReplacer(oldNew...).Replace(status))
	}
	cutOff := edited(cutOffStatus)
	led := edited(clitest.Status)
	electing := edited(clitest.Status, `"leader":"n1","term":3`, `"term":4`)
	refusing := clitest.Answer(409, `{"code":"no_leader"}`) // the client would retry a 503

	for _, tt := range []struct {
		name  string
		nodes []http.Handler
		want  string
	}{
		{"a leader that has just been cut off", []http.Handler{edited(cutOffStatus, `"leader":""`, `"leader":"n3"`), led}, "leader n1"},
		{"a node that cannot check the token", []http.Handler{refusing, led}, "leader n1"},
		{"a majority in an election", []http.Handler{cutOff, electing}, "term 4"},
		{"one node knows the new leader", []http.Handler{cutOff, electing, led, electing}, "leader n1"},
		{"another cluster", []http.Handler{cutOff, edited(clitest.Status, "c1", "c2")}, caveat},
		{"a copy of the cluster", []http.Handler{cutOff, edited(clitest.Status, `:2"`, `:3"`)}, caveat},
		{"a split brain", []http.Handler{edited(cutOffStatus, `:90`, `:90,"other_side":"n1"`), led}, "start no node"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			check.Contains(t, kgs.Run(t, "", "cluster", "status", "--addr", behindProxy(t, tt.nodes...)).Want(t, cli.ExitOK).Stdout, tt.want)
		})
	}
}

func TestStatusWithALeaderIsBelieved(t *testing.T) {
	led := client.ClusterStatus{Leader: "n1", Nodes: []client.Node{{ID: "n1", Healthy: true}}}
	check.False(t, mayBeCutOff(led, nil), "the others are asked")
}
