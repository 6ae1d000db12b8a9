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

func TestStatusCheckAsksEveryAddress(t *testing.T) {
	answering := func(status int, body string) string {
		return clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(status, body)})
	}
	in := func(cluster string) string {
		return answering(200, `{"cluster_id":"`+cluster+`","nodes":[{"id":"n1","healthy":true}],"warnings":[]}`)
	}
	secured := httptest.NewTLSServer(http.NotFoundHandler())
	defer secured.Close()

	for _, tt := range []struct{ name, addr, remark, complaint string }{
		{"the same cluster", in("c1"), "", ""},
		{"a stale address", "http://" + ports.Reserve(t), " does not answer: connection refused\n", ""},
		{"another cluster", in("c2"), "", " is in cluster c2"},
		{"a node that has not joined", in(""), "", " is in no cluster yet"},
		{"another token", answering(401, `{"code":"unauthorized"}`), "", " does not name its cluster"},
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

			got = kgs.Run(t, "", append(args, "--json")...)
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
	for _, tt := range []struct {
		name, addrs string
		code        int
		stderr      string
	}{
		{"a stale address", node("n3", "c1", three) + "," + stale, cli.ExitOK, stale + " does not answer"},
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
