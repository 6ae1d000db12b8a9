package main

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// neverWait are the commands that have --addr, but do not need a running node, or only probe it.
var neverWait = []string{
	"health", "cluster recover", "cluster rejoin", "token generate", "token recover", "snapshot list", "snapshot inspect", "snapshot verify",
}

// With --timeout, each command waits for a node that is not running yet.
func TestCommandsWaitForALateNode(t *testing.T) {
	const backup = "../../fsm/testdata/v18.backup"
	urls := clitest.WriteFile(t, "https://example.com/\n")

	// The first example of a command is no use if it has a pipe, or names a file.
	arguments := map[string][]string{
		"links import":     {urls},
		"links export":     {},
		"links restore":    {backup, "--all", "--yes"},
		"keys exclude":     {urls},
		"keys return":      {"--receipt", "r", "abcdef"},
		"codes issue":      {"-n", "1", "--keyspace", "gifts"},
		"cluster check":    {},
		"bench mixed":      {},
		"snapshot save":    {filepath.Join(t.TempDir(), "backup")},
		"snapshot restore": {backup, "--yes"},
	}

	nobody := ports.Reserve(t)
	for _, cmd := range leaves(newRoot()) {
		name := strings.TrimPrefix(cmd.CommandPath(), "kgs ")
		if cmd.Flag("addr") == nil || slices.Contains(neverWait, name) {
			continue
		}

		example, _, _ := strings.Cut(cmd.Example, "\n")
		args := strings.Fields(example)[1:]
		if own, ok := arguments[name]; ok {
			args = append(strings.Fields(name), own...)
		}

		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				began := time.Now()
				got := kgs.Run(t, "", append(args, "--addr", nobody, "--timeout", "1m")...)

				waited := time.Since(began)
				if got.Code != cli.ExitServer || waited < 50*time.Second || waited > 80*time.Second {
					t.Errorf("%q: got %+v after %v, want Code = %v after a minute", args, got, waited, cli.ExitServer)
				}
			})
		})
	}
}

// A node that has just started may lack the change of --after until there is a leader. A proxy may
// answer for a node that is not running.
func TestCommandsWaitBehindRefusals(t *testing.T) {
	const noLeader = `{"status":503,"code":"no_leader","title":"T","detail":"D"}`
	noUpstream := func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }
	watch := []string{"links", "watch", "--after", "5"}
	save := []string{"snapshot", "save", filepath.Join(t.TempDir(), "backup")}

	for name, tt := range map[string]struct {
		args         []string
		self, others http.HandlerFunc
		cause        string
	}{
		"a watch without a leader": {watch, clitest.Answer(200, `{"role":"admin"}`), clitest.Answer(503, noLeader), "no_leader"},
		"a watch behind a proxy":   {watch, noUpstream, noUpstream, "502"},
		"a backup behind a proxy":  {save, noUpstream, noUpstream, "502"},
	} {
		t.Run(name, func(t *testing.T) {
			routes := http.NewServeMux()
			routes.Handle("/v1/tokens/self", tt.self)
			routes.Handle("/", tt.others)

			server := httptest.NewUnstartedServer(routes)
			server.Config.SetKeepAlivesEnabled(false) // an open connection would stop the time of the bubble
			server.Start()
			defer server.Close()

			check.Bubble(t, func(t *testing.T) {
				began := time.Now()
				got := kgs.Run(t, "", append(tt.args, "--addr", server.URL, "--timeout", "1m")...)

				waited := time.Since(began)
				if got.Code != cli.ExitServer || waited < 50*time.Second || waited > 80*time.Second {
					t.Errorf("got %+v after %v, want Code = %v after a minute", got, waited, cli.ExitServer)
				}
				clitest.CheckContains(t, got.Stderr, tt.cause)
			})
		})
	}
}
