package main

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestCommandsSayWhyTheyWait(t *testing.T) {
	if testing.Short() {
		t.Skip("the commands wait in silence for some seconds")
	}

	backup := filepath.Join(t.TempDir(), "old.backup")
	check.Equal(t, kgs.Run(t, "", "snapshot", "save", backup, "--addr", oneNode(t)).Code, cli.ExitOK)

	noLeader := clitest.Answer(http.StatusServiceUnavailable, `{"status":503,"code":"no_leader","title":"The cluster has no leader"}`)
	url := clitest.SlowAPI(t, map[string]http.HandlerFunc{
		"/v1/": func(w http.ResponseWriter, r *http.Request) {
			cancelable.Sleep(r.Context(), 2*time.Second) // a node holds a request while it waits for a leader
			noLeader(w, r)
		},
		"GET /readyz": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-Kgs-Node", "n1")
			http.Error(w, "[+]cluster ok\n[-]leader no leader is known", http.StatusServiceUnavailable)
		},
	})

	var commands sync.WaitGroup
	defer commands.Wait()

	ctx, stop := context.WithCancel(t.Context())
	defer stop()

	// All commands wait at the same time.
	const aboutBackups = "most links still redirect, but no node can save or restore a backup"
	wants := map[string]string{
		"snapshot save " + backup + ".new":                 aboutBackups,
		"snapshot restore " + backup:                       aboutBackups,
		"snapshot status":                                  aboutBackups,
		"snapshot cancel 5f0c2a9be1d47308":                 aboutBackups,
		"links restore " + backup + " --all":               "most links still redirect",
		"keys exclude " + clitest.WriteFile(t, "abcdef\n"): "most links still redirect",
		"keys take --timeout 1h":                           "most links still redirect",
		"cluster remove n3":                                "most links still redirect",
		"links watch --timeout 1h":                         "most links still redirect",
		"cluster check --timeout 1h":                       "no leader is known",
	}
	stalls, began := proc.WatchStalls(t), time.Now()
	stderrs := map[string]*clitest.Buffer{}
	for command := range wants {
		stderr := &clitest.Buffer{}
		stderrs[command] = stderr
		commands.Go(func() {
			code := kgs.RunIO(ctx, append(strings.Fields(command), "--addr", url), strings.NewReader(""), &clitest.Buffer{}, stderr)

			// An interrupt is the normal end of a watch. Any other command has not done its work.
			if isWatch := strings.Contains(command, "watch"); (code == cli.ExitOK) != isWatch {
				t.Errorf("%s: got exit code %d after an interrupt:\n%s", command, code, stderr)
			}
		})
	}

	for command, stderr := range stderrs {
		check.AwaitTrue(t, command+" says why it waits", func() bool { return strings.Contains(stderr.String(), ": still waiting: ") })

		// A node that a stall keeps from answering really is silent.
		if !strings.Contains(stderr.String(), "no leader is known") && stalls.Disturbed(began, time.Now()) {
			continue
		}
		clitest.CheckContains(t, stderr.String(), "no leader is known", wants[command])
	}
}

// slowIssuer returns the URL of a ready node that issues a key only after it has been probed twice, so a command has
// judged the first probe by then. It also serves as a proxy.
func slowIssuer(t *testing.T) string {
	if testing.Short() {
		t.Skip("the node is silent for some seconds")
	}

	var probes atomic.Int32
	probed := make(chan struct{})
	return clitest.SlowAPI(t, map[string]http.HandlerFunc{
		"GET /readyz": func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("verbose") && probes.Add(1) == 2 {
				close(probed)
			}
			clitest.Answer(http.StatusOK, "ready")(w, r)
		},
		"POST /v1/keys": func(w http.ResponseWriter, r *http.Request) {
			select {
			case <-probed:
			case <-time.After(8 * time.Second): // a command stops probing once it has reported a [silentProbe]
			case <-r.Context().Done():
			}
			clitest.Answer(http.StatusCreated, `{"keys":["abcdef"]}`)(w, r)
		},
	})
}

// silentProbe matches the line about a probe that a stall has outlasted. The line is true then. A command that blames
// a closed port by mistake prints only that the connection was refused.
var silentProbe = regexp.MustCompile(`(?m)^.*: still waiting: .*no response in time.*\n`)

// TestSlowCallBlamesNoOtherAddress: cron mails whatever a successful command writes to stderr.
func TestSlowCallBlamesNoOtherAddress(t *testing.T) {
	t.Parallel()

	got := kgs.Run(t, "", "keys", "take", "--timeout", "1m", "--addr", slowIssuer(t)+","+ports.Reserve(t))

	got.Stderr = silentProbe.ReplaceAllString(got.Stderr, "")
	check.Equal(t, got, clitest.Result{Stdout: "abcdef\n"})
}

// TestSlowCallIsProbedThroughTheProxy needs a process, because net/http reads HTTP_PROXY only once.
func TestSlowCallIsProbedThroughTheProxy(t *testing.T) {
	t.Parallel()
	closed := strings.Replace(ports.Reserve(t), "127.0.0.1", "0.0.0.0", 1) // loopback addresses bypass the proxy
	cmd := exec.CommandContext(t.Context(), check.Must(os.Executable()), "keys", "take", "--timeout", "1m", "--addr", closed)
	cmd.Env = []string{clitest.AsKgs + "=1", "HTTP_PROXY=" + slowIssuer(t)}

	output, err := cmd.CombinedOutput()

	check.NoError(t, err)
	check.Equal(t, silentProbe.ReplaceAllString(string(output), ""), "abcdef\n")
}
