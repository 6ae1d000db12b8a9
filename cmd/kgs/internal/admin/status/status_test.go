package status

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

var kgs = clitest.With(func() *cobra.Command {
	f := &remote.Flags{}
	return f.Register(cli.NewGroup("cluster", "", NewCommand(f), NewClockCommand(f), NewCheckCommand(f)))
})

func TestStatusCommand(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(200, clitest.Status)})
	kgs.CheckOutput(t, url, []string{"cluster", "status"}, `cluster c1   leader n1   term 3

NODE  ROLE      HTTP         CLUSTER  HEALTHY  APPLIED  LAG  LAST CONTACT
n1    leader    http://h1:1  h1:2     yes      110      -    -
n2    follower  http://h2:1  h2:2     yes      100      10   12ms ago
n3    follower  -            h3:2     no       -        -    -

n1 and n2 cannot be lost: n3 is unhealthy, so one more failure stops all writes
n3: gone
`, clitest.Status+"\n")
}

// Remarks about nodes are below the table: two versions, a lag, a missing leader.
func TestStatusRemarks(t *testing.T) {
	const answer = `{"cluster_id":"c1","leader":"n1","term":3,"nodes":[` +
		`{"id":"n1","role":"leader","http":"h1","cluster":"c1","healthy":true,"applied_index":9000,"last_contact_ms":0,"version":"v2"},` +
		`{"id":"n2","role":"follower","http":"h2","cluster":"c2","healthy":true,"applied_index":8000,"last_contact_ms":4600,"version":"v1"},` +
		`{"id":"n3","role":"follower","http":"h3","cluster":"c3","healthy":true,"applied_index":7999,"last_contact_ms":3000,"version":"v2"},` +
		`{"id":"n4","role":"nonvoter","http":"h4","cluster":"c4","healthy":false,"problem":"gone","applied_index":0,"last_contact_ms":0}],` +
		`"warnings":[],"warnings_incomplete":false}`
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(200, answer)})
	kgs.CheckOutput(t, url, []string{"cluster", "status"}, `cluster c1   leader n1   term 3

NODE  ROLE      HTTP  CLUSTER  HEALTHY  APPLIED  LAG   LAST CONTACT  VERSION
n1    leader    h1    c1       yes      9000     -     -             v2
n2    follower  h2    c2       yes      8000     1000  4.6s ago      v1
n3    follower  h3    c3       yes      7999     1001  3s ago        v2
n4    nonvoter  h4    c4       no       -        -     -             -

can lose 1 more node
n2 has not heard from a leader for 5s
n3 lags: 1001 log entries behind
n4: gone
`, answer+"\n")
}

func TestStatusDoesNotAdviseStartingNodesInASplitBrain(t *testing.T) {
	const nodes = `{"cluster_id":"c1","nodes":[{"id":"n1","applied_index":9,"other_side":%q},{"id":"n2"},{"id":"n3"}],"warnings":[]}`
	for otherSide, wantStart := range map[string]bool{"": true, "n3 at h3:2": false} {
		url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(200, fmt.Sprintf(nodes, otherSide))})

		got := kgs.Run(t, "", "cluster", "status", "--addr", url).Want(t, cli.ExitOK).Stdout
		if strings.Contains(got, "start the missing nodes") != wantStart || strings.Contains(got, "start no node") == wantStart {
			t.Errorf("wrong advice with the other side %q:\n%s", otherSide, got)
		}
	}
}

// A wrong clock of a node or of the cluster can be shown and set.
func TestClockCommand(t *testing.T) {
	answer := func(cluster string, ahead int) string {
		return fmt.Sprintf(`{"cluster_id":"c1","leader":"n1","term":3,"nodes":[`+
			`{"id":"n1","role":"leader","http":"h1","cluster":"c1","healthy":true,"applied_index":9,"last_contact_ms":0},`+
			`{"id":"n2","role":"follower","http":"h2","cluster":"c2","healthy":true,"applied_index":9,"last_contact_ms":1,"clock_ahead_ms":%d}],`+
			`"clock":{"cluster":"%s","nodes":"2026-11-24T21:14:17Z"}}`, ahead, cluster)
	}
	status := answer("2027-11-24T21:14:17Z", -90_000)
	set := ""
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster": func(w http.ResponseWriter, r *http.Request) { clitest.Answer(200, status)(w, r) },
		"PUT /v1/cluster/clock": func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			set, status = string(body), answer("2026-11-24T21:14:17Z", 0)
			clitest.Answer(200, `{"changed":1,"next_cursor":null}`)(w, r)
		},
	})
	args := []string{"cluster", "--addr", url}
	inZone := func(text string) string {
		at, err := time.Parse(time.DateTime, text)
		if err != nil {
			t.Fatal(err)
		}
		return display.Time(at)
	}
	if run := kgs.Run(t, "", append(args, "clock")...).Want(t, cli.ExitOK); run.Stdout != "CLOCK    TIME                 \n"+
		"cluster  "+inZone("2027-11-24 21:14:17")+"  8760h0m0s ahead of the nodes'\n"+
		"n1       "+inZone("2026-11-24 21:14:17")+"  right\n"+
		"n2       "+inZone("2026-11-24 21:12:47")+"  1m30s behind most\n" {
		t.Errorf("got %+v, want the cluster a year ahead, n1 right and n2 1m30s behind", run)
	}
	if run := kgs.Run(t, "", append(args, "clock", "--set")...); run.Code != cli.ExitOK ||
		!strings.HasPrefix(set, `{"time":"20`) ||
		!strings.Contains(run.Stderr, "1 row corrected") ||
		strings.Count(run.Stdout, "right") != 3 {
		t.Errorf("%+v, sent %s", run, set)
	}
}

func TestTolerance(t *testing.T) {
	for _, tt := range []struct {
		nodes string // V/v: healthy/silent voter, u: unhealthy voter that answers, N/n: healthy/silent non-voter; the first leads
		want  string
	}{
		{"VVV", "can lose 1 more node"},
		{"VVVVV", "can lose 2 more nodes"},
		{"VVVVv", "can lose 1 more node; n5 is unhealthy"},
		{"VvV", "n1 and n3 cannot be lost: n2 is unhealthy, so one more failure stops all writes"},
		{"VvVvV", "n1, n3 and n5 cannot be lost: n2 and n4 are unhealthy, so one more failure stops all writes"},
		{"Vvv", "no majority: 1 of 3 voters are healthy, writes wait (n2 and n3 are unhealthy)"},
		{"Vuv", "no node can be lost: 1 of 3 voters are healthy (n2 and n3 are unhealthy)"},
		{"uuu", "no node can be lost: 0 of 3 voters are healthy (n1, n2 and n3 are unhealthy)"},
		{"vuu", "no majority: 0 of 3 voters are healthy, writes wait (n1, n2 and n3 are unhealthy)"},
		{"V", "no node can be lost: there is only one voter; add nodes to have 3 or 5"},
		{"VV", "no node can be lost: all 2 voters are needed; add nodes to have 3 or 5"},
		{"VVVn", "can lose 1 more node"},
		{"VVN", "no node can be lost: all 2 voters are needed; add nodes to have 3 or 5"},
		{"VVVV", "can lose 1 more node"},
	} {
		var nodes []client.Node
		for i, c := range tt.nodes {
			n := client.Node{ID: "n" + string(rune('1'+i)), Role: "follower", Healthy: c == 'V' || c == 'N'}
			if c == 'N' || c == 'n' {
				n.Role = "nonvoter"
			}
			if c == 'u' {
				n.AppliedIndex = 7
			}
			nodes = append(nodes, n)
		}
		if got := tolerance(nodes, "n1"); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.nodes, got, tt.want)
		}
	}
}
