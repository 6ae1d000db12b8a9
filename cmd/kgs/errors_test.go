package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

func TestMistakesAtARealNode(t *testing.T) {
	args := clitest.ServeArgs(t, t.TempDir())
	node := kgs.Serve(t, args)
	clusterPort := args[slices.Index(args, "--cluster-addr")+1]

	for _, line := range []string{
		"keyspace create x --alphabet base62 --length 2",
		"keyspace create x --alphabet base62 --length 9 --prefix a/b",
		"keyspace create x --alphabet aab --length 20",
		"links create example.com",
		"links create https://a.example/ --alias a/b",
		"token create --role boss",
	} {
		got := kgs.Run(t, "", append(strings.Fields(line), "--addr", node.URL)...).Want(t, cli.ExitServer)
		if strings.Count(strings.ToLower(got.Stderr), "invalid") != 1 {
			t.Errorf(`%s: got %q, want "invalid" once`, line, got.Stderr)
		}
	}

	for _, line := range []string{"keys take", "links list", "health --timeout 1m", "cluster remove n1"} {
		got := kgs.Run(t, "", append(strings.Fields(line), "--addr", clusterPort)...)
		clitest.CheckOneLine(t, got.Stderr, "This is the cluster port of a kgs node", "--http-addr")
		check.Equal(t, got.Code, cli.ExitServer)
	}

	got := kgs.Run(t, "", "health", "--timeout", "1m", "--addr", "https://"+clusterPort).Want(t, cli.ExitServer)
	clitest.CheckOneLine(t, got.Stderr, "cluster port", "--http-addr")
	wantRun(t, cli.ExitOK, "keys take --addr "+clusterPort+","+node.URL)

	httpPort := strings.TrimPrefix(node.URL, "http://")
	wantRun(t, cli.ExitServer, "cluster join n2 "+httpPort+" --addr "+node.URL, httpPort+" is not a cluster port; use")
}

func TestErrorWithoutMajority(t *testing.T) {
	const noLeader = `{"status":503,"code":"no_leader","title":"The cluster has no leader","detail":"the cluster has no leader"}`
	left := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(503, noLeader)})
	one := "http://" + ports.Reserve(t)
	two := "http://" + ports.Reserve(t)

	got := kgs.RunInBubble(t, "", "links", "get", "a", "--addr", one+","+left+","+two).Want(t, cli.ExitServer)
	check.Equal(t, got.Stderr, "kgs links get: no_leader: the cluster has no leader; "+
		one+", "+two+": connection refused; "+remote.AdviceNoMajority+"\n")
}

func TestANodeThatKnowsOfAnotherSideDoesNotAdviseStartingNodes(t *testing.T) {
	const noLeader = `{"status":503,"code":"no_leader","title":"The cluster has no leader"}`
	lost := clitest.API(t, map[string]http.HandlerFunc{
		"/": clitest.Answer(503, noLeader),
		"GET /readyz": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Kgs-Other-Side", "true")
			clitest.Answer(503, "[-]leader no leader is known\nnot ready\n")(w, r)
		},
	})

	for _, line := range []string{"links get a", "health"} {
		got := kgs.Run(t, "", append(strings.Fields(line), "--addr", lost)...).Want(t, cli.ExitServer)
		clitest.CheckOneLine(t, got.Stderr, remote.AdviceOtherSide)
	}
}

func TestHealthNamesAllFailures(t *testing.T) {
	ready := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(200, "ok")})
	full := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(503, "[+]node ok\n[-]disk 3 MiB left\n[+]leader ok\nnot ready")})
	one := "http://" + ports.Reserve(t)
	two := "http://" + ports.Reserve(t)

	got := kgs.Run(t, "", "health", "--timeout", "1m", "--addr", strings.Join([]string{one, ready, full, two}, ",")).Want(t, cli.ExitServer)
	check.Equal(t, got.Stderr, "kgs health: "+one+" and "+two+" are not ready: connection refused; "+
		full+" is not ready: [-]disk 3 MiB left\n")
}
