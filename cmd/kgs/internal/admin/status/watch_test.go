package status

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

const dated = `\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\n`

// TestWatchPiped: each change produces a block or a line of JSON. Progress of the log and port numbers in
// problems are not changes.
func TestWatchPiped(t *testing.T) {
	first := strings.ReplaceAll(clitest.Status, `"gone"`, `"gone: port 16"`)
	later := strings.NewReplacer(`110`, `111`, `"last_contact_ms":12`, `"last_contact_ms":99`, `port 16`, `port 17`).Replace(first)
	moved := strings.ReplaceAll(clitest.Status, `"leader":"n1","term":3`, `"leader":"n2","term":4`)
	for format, want := range map[string]string{
		"table": `^` + dated + `cluster c1   leader n1   term 3\n(.+\n|\n)+?\n` + dated + `cluster c1   leader n2   term 4\n(.+\n|\n)+$`,
		"json":  `^\Q` + first + "\n" + moved + `\E\n$`,
	} {
		ctx, stop := context.WithCancel(t.Context())
		url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.AnswerInTurn(stop, first, later, later, moved, moved)})
		got := kgs.RunContext(ctx, "", "cluster", "status", "--watch=100ms", "--timeout=1m", "--format", format, "--addr", url)
		if got.Code != cli.ExitOK ||
			got.Stderr != "" ||
			!regexp.MustCompile(want).MatchString(got.Stdout) ||
			strings.Count(got.Stdout, "leader n")+strings.Count(got.Stdout, `"term"`) != 2 {
			t.Errorf("%s: %+v\nwant %s", format, got, want)
		}
		stop()
	}
}

// Clocks advance and jitter. Only one that becomes wrong is a change.
func TestWatchAndClocks(t *testing.T) {
	at := func(now time.Time, cluster, node time.Duration) string {
		return view{status: client.ClusterStatus{
			Clock: client.Clock{Cluster: now.Add(cluster), Nodes: now}, Nodes: []client.Node{{ClockAheadMS: node.Milliseconds()}},
		}}.fingerprint()
	}
	now := time.Now()
	if at(now, 0, 0) != at(now.Add(time.Hour), -time.Hour, time.Second) {
		t.Error("the passing of time is a change")
	}
	if at(now, 0, 0) == at(now, time.Hour, 0) || at(now, 0, 0) == at(now, 0, -time.Hour) {
		t.Error("a wrong clock is no change")
	}
}

// No two writes take the same time. Only a disk that becomes slow, or recovers, is a change.
func TestWatchAndSlowDisks(t *testing.T) {
	with := func(writeMS int64) string {
		nodes := []client.Node{{Healthy: true, SlowWriteMS: writeMS}}
		return view{status: client.ClusterStatus{Nodes: nodes}}.fingerprint()
	}

	if got, want := with(361), with(352); got != want {
		t.Errorf("after another slow write the fingerprint is %s, want %s", got, want)
	}
	if got := with(352); got == with(0) {
		t.Errorf("a slow and a quick disk both have the fingerprint %s, want a change", got)
	}
}

// TestWatchUnreachable: unreachable nodes and errors do not end the command. An insufficient token does.
func TestWatchUnreachable(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	dead := "http://" + ports.Reserve(t)
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/cluster": clitest.AnswerInTurn(stop, clitest.Status)})
	got := kgs.RunContext(ctx, "", "cluster", "status", "--watch=100ms", "--timeout=1m", "--addr", dead+","+url)
	if want := "leader n1   term 3"; got.Code != cli.ExitOK || !strings.Contains(got.Stdout, want) {
		t.Errorf("one of two addresses: got %+v, want Code = %v and %q in Stdout",
			got, cli.ExitOK, want)
	}

	ctx, stop = context.WithTimeout(t.Context(), pollTimeout+10*time.Second)
	defer stop()
	stdout := &watched{until: "no node could be reached", then: stop}
	if code := kgs.RunIO(ctx, []string{"cluster", "status", "--watch=100ms", "--addr", dead}, nil, stdout, stdout); code != cli.ExitOK {
		t.Errorf("exit code %d, want %v", code, cli.ExitOK)
	}
	if !strings.Contains(stdout.text.String(), dead) || strings.Count(stdout.text.String(), "\n") != 2 {
		t.Errorf("nobody there: %q", stdout.text.String())
	}

	refusing := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(401, `{"status":401,"code":"unauthorized","title":"t","detail":"d"}`)})
	if got := kgs.Run(t, "", "cluster", "status", "--watch", "--addr", refusing); got.Code != cli.ExitServer ||
		!strings.Contains(got.Stderr, "--token") {
		t.Errorf(`without a token: got %+v, want Code = %v and "--token" in Stderr`,
			got, cli.ExitServer)
	}
}

// watched calls then as soon as its output contains a text.
type watched struct {
	text  strings.Builder
	until string
	then  func()
}

func (w *watched) Write(p []byte) (int, error) {
	n, err := w.text.Write(p)
	if strings.Contains(w.text.String(), w.until) {
		w.then()
	}
	return n, err
}

func TestWatchUsage(t *testing.T) {
	for args, want := range map[string]string{
		"--watch 5s":   "write --watch=5s with an equals sign",
		"--watch=1ms":  "--watch=1ms: want 100ms or more",
		"--watch=-1s":  "want 100ms or more",
		"--watch=soon": "--watch soon: want a duration",
		"--watch n1":   `unexpected "n1"`,
	} {
		got := kgs.Run(t, "", append([]string{"cluster", "status"}, strings.Fields(args)...)...)
		if got.Code != cli.ExitLocal {
			t.Errorf("%s: got %+v, want Code = %v", args, got, cli.ExitLocal)
		}
		clitest.CheckOneLine(t, got.Stderr, want)
	}
}
