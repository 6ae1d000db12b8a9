package status

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// nodeOf starts a node that gives this answer to a request for the status. Its /readyz names the
// cluster, which is "" for an earlier release.
func nodeOf(t *testing.T, cluster string, status int, body string) string {
	return clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster": clitest.Answer(status, body),
		"GET /readyz": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Kgs-Node", "n1")
			w.Header().Set("X-Kgs-Cluster", cluster)
		},
	})
}

func TestStatusCheckExplainsARefusal(t *testing.T) {
	const refusal = `{"code":"unauthorized"}`
	for cluster, want := range map[string]string{"c1": "unauthorized", "c2": "do not lead to one cluster"} {
		addrs := nodeOf(t, "c1", 401, refusal) + "," + nodeOf(t, cluster, 401, refusal)
		got := kgs.Run(t, "", "cluster", "status", "--check", "--addr", addrs)
		check.Equal(t, got.Code, cli.ExitServer)
		check.Contains(t, got.Stderr, want)
	}
}

func TestStatusCheckAsksEveryAddress(t *testing.T) {
	at := func(cluster, addr string) string {
		return nodeOf(t, "", 200, `{"cluster_id":"`+cluster+`","leader":"n1","nodes":[{"id":"n1","cluster":"`+addr+`","healthy":true}],"warnings":[]}`)
	}
	in := func(cluster string) string { return at(cluster, "n1:9080") }
	secured := httptest.NewTLSServer(http.NotFoundHandler())
	defer secured.Close()

	for _, tt := range []struct{ name, addr, remark, complaint string }{
		{"the same cluster", in("c1"), "", ""},
		{"a stale address", "http://" + ports.Reserve(t), " does not answer: connection refused\n", ""},
		{"another cluster", in("c2"), "", " is in cluster c2"},
		{"a node that has not joined", in(""), "", " is in no cluster yet"},
		{"a copy of the disk", at("c1", "copy:9080"), "", " is in a separate copy of cluster c1"},
		{"a member that refuses", nodeOf(t, "c1", 403, `{"code":"forbidden"}`), "", ""},
		{"another cluster without a usable status", nodeOf(t, "c2", 200, `{"cluster_id":1}`), "", " is in cluster c2"},
		{"an earlier release without a usable status", nodeOf(t, "", 200, `{"cluster_id":1}`), "", " does not name its cluster"},
		{"another token", nodeOf(t, "", 401, `{"code":"unauthorized"}`), "", " does not name its cluster"},
		{"another CA", secured.URL, "", " does not name its cluster"},
		{"TLS only there", strings.Replace(secured.URL, "https", "http", 1), "", " does not name its cluster"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			args := []string{"cluster", "status", "--check", "--addr", in("c1") + "," + tt.addr}
			got := kgs.Run(t, "", args...)
			if tt.complaint != "" {
				check.Equal(t, got.Code, cli.ExitServer)
				check.Contains(t, got.Stderr, tt.addr+tt.complaint)
				return
			}

			check.Equal(t, got.Code, cli.ExitOK)
			check.Equal(t, got.Stderr, "")
			check.Contains(t, got.Stdout, tt.remark)

			got = kgs.Run(t, "", append(args, "--json")...).Want(t, cli.ExitOK)
			check.NoError(t, json.Unmarshal([]byte(got.Stdout), new(any)))
			check.Contains(t, got.Stderr, tt.remark)
		})
	}
}

func TestClusterCheckWantsOneCluster(t *testing.T) {
	program := clitest.With(func() *cobra.Command {
		f := &remote.Flags{}
		return f.Register(NewCheckCommand(f))
	})
	node := func(id, cluster, voters string) string {
		return clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Kgs-Node", id)
			w.Header().Set("X-Kgs-Cluster", cluster)
			w.Header().Set("X-Kgs-Voters", voters)
		}})
	}

	const three = "n1,n2,n3"
	two := node("n1", "c1", three) + "," + node("n2", "c1", three)
	stale := ports.Reserve(t)
	secured := httptest.NewTLSServer(http.NotFoundHandler())
	defer secured.Close()
	withStranger := node("n3", "c1", three) + "," + secured.URL

	rollback := program.Run(t, "", "check", "--keep", three, "--addr", two+","+withStranger)
	check.Equal(t, rollback.Code, cli.ExitOK)

	for _, tt := range []struct {
		name, addrs string
		code        int
		stderr      string
	}{
		{"a stale address", node("n3", "c1", three) + "," + stale, cli.ExitOK, stale + " does not answer"},
		{"another CA", withStranger, cli.ExitServer, "has other TLS settings"},
		{"TLS only there", strings.Replace(withStranger, "https", "http", 1), cli.ExitServer, "has other TLS settings"},
		{"a member of an earlier release", node("n3", "", three), cli.ExitOK, ""},
		{"another cluster with the same node ids", node("n3", "c2", three), cli.ExitServer, "is in cluster c2"},
		{"another cluster of an earlier release", node("n3", "", "n4"), cli.ExitServer, "with the voters [n4]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := program.Run(t, "", "check", "--addr", two+","+tt.addrs)
			check.Equal(t, got.Code, tt.code)
			check.Contains(t, got.Stderr, tt.stderr)
		})
	}
}
