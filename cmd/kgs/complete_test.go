package main

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// TestComplete requests completions like the shell scripts: the candidates with descriptions, and whether
// files are allowed.
func TestComplete(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/cluster":   clitest.Answer(200, clitest.Status),
		"GET /v1/keyspaces": clitest.Answer(200, `{"keyspaces":[{"name":"default","size":100,"issued":7,"left":93},{"name":"vouchers","size":50,"left":50,"blocked_words":1}]}`),
		"GET /v1/tokens":    clitest.Answer(200, `{"tokens":[{"id":"abc","role":"read","name":"shop"},{"id":"def","role":"admin"}]}`),
	})
	refusing := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(401, `{"status":401,"code":"unauthorized","title":"t","detail":"d"}`)})
	const none, anyFile, directory = ":4", ":0", ":16"
	for args, want := range map[string]string{
		"li":                            "links\tCreate, show, change, delete, import, export and restore short links " + none,
		"cluster remove ":               "n2\tfollower, healthy n1\tleader, healthy n3\tfollower, unhealthy " + none,
		"cluster transfer-leader ":      "n2\tfollower, healthy n1\tleader, healthy n3\tfollower, unhealthy " + none,
		"cluster transfer-leader n1 ":   none,
		"keyspace stats ":               "default\t7 issued, 93 left vouchers\t0 issued, <=50 left " + none,
		"keys take --keyspace ":         "default\t7 issued, 93 left vouchers\t0 issued, <=50 left " + none,
		"keys inspect x --keyspace ":    "default\t7 issued, 93 left vouchers\t0 issued, <=50 left " + none,
		"token revoke ":                 "abc\tread shop def\tadmin " + none,
		"token create --role ":          "monitor\tstatus and metrics read\tread keys\ttake keys write\tcreate links editor\tchange all links admin\teverything " + none,
		"links list --format ":          "table json " + none,
		"links create ":                 none,
		"links create --alias ":         none,
		"links import ":                 anyFile,
		"links import --from ":          "jsonl csv shlink yourls bitly urls " + none,
		"keys return --from ":           anyFile,
		"links import --ca ":            anyFile,
		"snapshot restore ":             anyFile,
		"serve --data-dir ":             directory,
		"serve --tls-cert ":             anyFile,
		"serve --auth ":                 "on local off " + none,
		"config print --log-format ":    "text json " + none,
		"keyspace create x --alphabet ": "base36 base58 base62 crockford32 digits hex lowercase uppercase " + none,
		"completion z":                  "zsh " + none,
		"help completion ":              none,
		"help tls ":                     "init\tCreate a CA and a certificate for each node " + none,
	} {
		t.Setenv("KGS_ADDR", url)
		checkCompletion(t, args, want)
	}
	for _, args := range []string{"cluster remove ", "keyspace stats ", "keys take --keyspace ", "token revoke "} {
		t.Setenv("KGS_ADDR", refusing)
		checkCompletion(t, args, none)
	}
	t.Setenv("KGS_ADDR", ports.Reserve(t)) // nothing listens there
	checkCompletion(t, "token revoke ", none)
}

func checkCompletion(t *testing.T, args, want string) {
	t.Helper()
	var got clitest.Result
	check.AwaitTrue(t, "a completion that a busy machine does not delay until it gives up", func() bool {
		began := time.Now()
		got = kgs.Run(t, "", append([]string{cobra.ShellCompRequestCmd}, strings.Split(args, " ")...)...)
		return time.Since(began) < time.Second
	})
	if text := strings.Join(strings.Split(strings.TrimSpace(got.Stdout), "\n"), " "); got.Code != cli.ExitOK || text != want {
		t.Errorf("%q: %q, want %q (%+v)", args, text, want, got)
	}
	if strings.Contains(got.Stderr, "rror") {
		t.Errorf("%q says %s", args, got.Stderr)
	}
}

// TestCompleteFlags: the lists of flags contain only existing flags.
func TestCompleteFlags(t *testing.T) {
	there := map[string]bool{}
	for _, cmd := range leaves(newRoot()) {
		_ = cmd.InheritedFlags() // adds them
		cmd.Flags().VisitAll(func(flag *pflag.Flag) { there[flag.Name] = true })
	}
	for name := range flagValues {
		if !there[name] {
			t.Errorf("there is no --%s any more", name)
		}
	}
	for _, name := range append(fileFlags, dirFlags...) {
		if !there[name] {
			t.Errorf("there is no --%s any more", name)
		}
	}
}

// TestCompletionScripts: each shell accepts its script.
func TestCompletionScripts(t *testing.T) {
	for _, shell := range []string{"bash", "zsh", "fish"} {
		t.Run(shell, func(t *testing.T) {
			got := kgs.Run(t, "", "completion", shell)
			if got.Code != cli.ExitOK || got.Stderr != "" {
				t.Fatalf("got %+v, want Code = %v and no Stderr", got, cli.ExitOK)
			}
			path, err := exec.LookPath(shell)
			if err != nil {
				t.Skip(err)
			}
			cmd := exec.Command(path, "-n")
			cmd.Stdin = strings.NewReader(got.Stdout)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
	want := "want bash, zsh, fish, powershell"
	if got := kgs.Run(t, "", "completion", "tcsh"); got.Code != cli.ExitLocal ||
		!strings.Contains(got.Stderr, want) {
		t.Errorf("got %+v, want Code = %v and %q in Stderr", got, cli.ExitLocal, want)
	}
}
