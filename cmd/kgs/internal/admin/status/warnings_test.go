package status

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWarningsAndCheck(t *testing.T) {
	const (
		healthy   = `{"cluster_id":"c1","leader":"n1","nodes":[{"id":"n1","role":"leader","healthy":true}]`
		unhealthy = `{"cluster_id":"c1","leader":"n1","nodes":[{"id":"n1","role":"leader","cluster":"n1:9080","problem":"stuck"}]`
		low       = `{"name":"KgsKeysLow","message":"few\u001b left","command":"kgs grow"}`
		closed    = `{"name":"KgsPeerCallsFail","node":"n1","message":"closed","command":"kgs status"}`
	)
	for _, tt := range []struct{ name, answer, ending, complaint string }{
		{"nothing to do", healthy + `,"warnings":[]}`, "add nodes to have 3 or 5\n", ""},
		{"warnings", healthy + `,"warnings":[` + low + "," + low + `]}`, " left\n    kgs grow\n", "needs attention: KgsKeysLow\n"},
		{"an unhealthy node", unhealthy + `,"warnings":[]}`, "n1: stuck\n", "n1 is unhealthy"},
		{"a closed port", unhealthy + `,"warnings":[` + closed + `]}`, "closed\n    kgs status\n", "KgsPeerCallsFail at n1:9080\n"},
		{"a new member", healthy + `,"warnings":[],"warnings_incomplete":true}`, "a node has just started\n", "incomplete"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(200, tt.answer)})

			plain := kgs.Run(t, "", "cluster", "status", "--addr", url)
			check.Equal(t, plain.Code, cli.ExitOK)
			if !strings.HasSuffix(plain.Stdout, tt.ending) || strings.Contains(plain.Stdout, "\x1b") {
				t.Errorf("got %q, want it to end with %q, and no control character", plain.Stdout, tt.ending)
			}

			wantCode := cli.ExitServer
			if tt.complaint == "" {
				wantCode = cli.ExitOK
			}
			checked := kgs.Run(t, "", "cluster", "status", "--check", "--addr", url)
			check.Equal(t, checked.Stdout, plain.Stdout)
			check.Equal(t, checked.Code, wantCode)
			check.Contains(t, checked.Stderr, tt.complaint)

			asJSON := kgs.Run(t, "", "cluster", "status", "--check", "--format", "json", "--addr", url)
			check.Equal(t, asJSON.Code, wantCode)
		})
	}
}

func TestPartsOfAWarningAndNumbersOfSteps(t *testing.T) {
	const answer = `{"leader":"n1","nodes":[{"id":"n1","role":"leader","healthy":true}],
		"warnings":[{"name":"KgsBackupOld","message":"all in one","command":"kgs help","parts":{
			"headline":"none since 2027-03-01T12:00:00Z",
			"cause":"cannot open 2027-03-01T12:00:00Z\u001b",
			"advice":[{"text":"Wait until 2027-03-01T12:00:00Z."},{"text":"Look.","command":"df -h"}]}}],
		"steps":[{"number":1,"text":"Stop."},{"number":3,"text":"Confirm."}],
		"steps_done":[{"number":2,"text":"Resume."}]}`
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(200, answer)})
	local := display.Time(time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC))

	out := kgs.Run(t, "", "cluster", "status", "--addr", url).Stdout
	check.Contains(t, out, "\nKgsBackupOld: none since "+local+"\n  cannot open 2027-03-01T12:00:00Z")
	check.Contains(t, out, "\n  Wait until "+local+".\n  Look.\n    df -h\n")
	check.Contains(t, out, "\n  1. Stop.\n  2. done: Resume.\n  3. Confirm.\n")
	check.Equal(t, strings.Contains(out, "\x1b"), false)

	asJSON := kgs.Run(t, "", "cluster", "status", "--format", "json", "--addr", url).Stdout
	check.Contains(t, asJSON, `"all in one"`, `"kgs help"`)
}

func TestCheckWithALimitedToken(t *testing.T) {
	const answer = `{"leader":"n1","nodes":[{"id":"n1","role":"leader","healthy":true}],"warnings":[],"warnings_limited":true}`
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.Answer(200, answer)})

	run := kgs.Run(t, "", "cluster", "status", "--check", "--addr", url)
	check.Equal(t, run.Code, cli.ExitOK)
	check.Contains(t, run.Stdout, "only some warnings")
	check.Contains(t, run.Stderr, "only some warnings")
}

func TestCheckDoesNotWatch(t *testing.T) {
	url := clitest.API(t, nil)
	run := kgs.Run(t, "", "cluster", "status", "--check", "--watch", "--addr", url)
	check.Equal(t, run.Code, cli.ExitLocal)
	check.Contains(t, run.Stderr, "use one of them")
}

func TestWatchReportsNewWarningsButNotTheirFigures(t *testing.T) {
	fingerprint := func(free int64, warnings ...client.Warning) string {
		nodes := []client.Node{{ID: "n1", DiskFreeBytes: &free}}
		return view{status: client.ClusterStatus{Nodes: nodes, Warnings: warnings}}.fingerprint()
	}
	low := func(message string) client.Warning {
		return client.Warning{Name: "KgsKeysLow", Message: message, Parts: &client.WarningParts{Headline: message}}
	}

	check.Equal(t, fingerprint(9, low("200 left")), fingerprint(8, low("199 left")))
	check.NotEqual(t, fingerprint(9, low("200 left")), fingerprint(9))
}
