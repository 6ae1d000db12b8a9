package status

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// fakeNodes returns the addresses of n1, n2 and so on. Each has one letter: it is ready, waiting, stopped, or has no name.
// With c, it is ready, and finds the port of n1 closed. With d, it is ready, but damaged.
func fakeNodes(t *testing.T, states, voters string) string {
	var addrs []string
	for i, state := range states {
		readyz := func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Kgs-Node", fmt.Sprint("n", i+1))
			if state == 'c' {
				w.Header().Set("X-Kgs-Closed-Ports", "n1=9080")
			}
			if state == 'd' {
				w.Header().Set("X-Kgs-Damaged", "true")
			}
			if state == 'w' {
				w.Header().Set("X-Kgs-Voters", "n1,n2,n3,n4,n5") // outdated
				w.WriteHeader(http.StatusServiceUnavailable)
			} else if voters != "" {
				w.Header().Set("X-Kgs-Voters", voters)
			}
		}

		switch state {
		case 's':
			addrs = append(addrs, ports.Reserve(t))
		case '-':
			addrs = append(addrs, "pod..invalid:8080") // fails without a query to the DNS
		default:
			addrs = append(addrs, clitest.API(t, map[string]http.HandlerFunc{"GET /readyz": readyz}))
		}
	}
	return strings.Join(addrs, ",")
}

func TestCheck(t *testing.T) {
	program := clitest.With(func() *cobra.Command {
		f := &remote.Flags{}
		return f.Register(NewCheckCommand(f))
	})

	const three, five = "n1,n2,n3", "n1,n2,n3,n4,n5"
	for _, c := range []struct {
		name, states, voters, flags string
		refusal                     string
	}{
		{"all are ready", "rrr--", three, "--keep " + three, ""},
		{"one is stopped", "srr--", three, "--advice Wait. --keep " + three, "not ready: n1. Wait."},
		{"one has no name", "r-r--", three, "", "not ready: n2"},
		{"one is damaged", "rrd", three, "", "not ready: n3"},
		{"one of five is damaged", "rrdrr", five, "", ""},
		{"one waits", "rrw--", three, "", "not ready: n3"},
		{"the stopped one restarts first", "rrs--", three, "--first n3", ""},
		{"another one restarts first", "rsr--", three, "--first n3", "not ready: n2"},
		{"one is stopped, but nothing changes", "srr--", three, "--from a --to a", ""},
		{"one is stopped, and something changes", "srr--", three, "--from a --to b", "not ready: n1"},
		{"one is stopped, and the deployment is unknown", "srr--", three, "--to b", "not ready: n1"},
		{"one has no address", "rr", three, "--timeout 1h", "needs the addresses of all voters, but none leads to n3\n"},
		{"one waits and one has no address", "rw", three, "", "not ready: n2; and no address leads to n3\n"},
		{"a stale address in place of one", "rrs", three, "", "(or --addr lacks a working address for n3)"},
		{"one of five has no address", "rrrr", five, "", ""},
		{"one of five is stopped", "rrrrs", five, "", ""},
		{"two of five are stopped", "rrr--", five, "", "not ready: n4, n5"},
		{"a ready node does not vote", "srrr-", three, "", "not ready: n1"},
		{"a closed port", "rcc", three, "", "cluster port fail (9080 of n1)"},
		{"one of five finds a closed port", "rrrrc", five, "--first n1", "(9080 of n1)"},
		{"a replica has a closed port", "rccc", "n2,n3,n4", "", ""},
		{"only a replica finds a closed port", "rrrc", three, "", ""},
		{"one voter", "r", "n1", "", "n1 is the only voter"},
		{"two voters", "rr", "n1,n2", "", "only voters are n1 and n2"},
		{"growing", "rrr--", three, "--keep " + five, ""},
		{"shrinking", "rrrrs", five, "--keep " + three, "delete voters (n4, n5)"},
		{"shrinking after the removals", "rrrws", three, "--keep " + three, ""},
		{"before the first deployment", "-----", "", "--keep " + three, ""},
		{"all are stopped", "-ss--", "", "--keep " + three, "no voter is ready: http://127."},
		{"one is stopped and one waits", "sw---", "", "", "is not ready: HTTP status 503"},
		{"an earlier release", "rrr--", "", "--keep " + three, ""},
		{"an earlier release, one stopped", "rsr--", "", "--keep " + three, "not ready: n2"},
		{"an earlier release, one of five stopped", "rrrrs", "", "", ""},
		{"an earlier release, two of five stopped", "rrrs-", "", "", "no node can be lost"},
		{"an earlier release, shrinking", "rrrrr", "", "--keep " + three, "delete voters"},
	} {
		args := append([]string{"check", "--timeout", "1ms", "--addr", fakeNodes(t, c.states, c.voters)}, strings.Fields(c.flags)...)
		got := program.Run(t, "", args...)

		want := cli.ExitServer
		if c.refusal == "" {
			want = cli.ExitOK
		}
		if got.Code != want || !strings.Contains(got.Stderr, c.refusal) {
			t.Errorf("%s: got %+v, want code %d and %q", c.name, got, want, c.refusal)
		}
	}

	got := program.Run(t, "", "check", "--addr", fakeNodes(t, "rccc", "n2,n3,n4")).Want(t, cli.ExitOK)
	check.Contains(t, got.Stderr, "a read replica may not return", "(9080 of n1)")

	got = program.Run(t, "", "check", "--json", "--addr", fakeNodes(t, "rrrrs", five)).Want(t, cli.ExitOK)
	if want := `{"ready":["n1","n2","n3","n4"]}` + "\n"; got.Stdout != want {
		t.Errorf("got %+v, want %s", got, want)
	}
}
