package serve

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestACMESettings(t *testing.T) {
	const on = "--acme-email a@example.com --acme-directory https://127.0.0.1:1/dir --auth on --base-url https://s.example "
	ca, err := os.ReadFile(filepath.Join(issue(t, time.Hour, "n1"), certs.CAFile))
	if err != nil {
		t.Fatal(err)
	}
	fromNotepad := clitest.WriteFile(t, "\ufeff"+string(ca))
	for args, want := range map[string]string{
		on:                         "",
		on + "--redirect-addr off": "",
		on + "--auth off --https-addr 127.0.0.1:1":       "",
		on + "--auth off":                                "needs --auth on",
		on + "--auth off --insecure":                     "needs --auth on",
		on + "--base-url http://s.example":               "needs a --base-url with https",
		on + "--base-url=":                               "needs a --base-url with https",
		on + "--acme-email admin":                        "want one address",
		on + "--acme-directory http://127.0.0.1:1/":      "want an https URL",
		on + "--acme-ca " + clitest.WriteFile(t, "text"): "PEM",
		on + "--acme-ca " + fromNotepad:                  "",
		on + "--https-addr 443":                          "want HOST:PORT",
		on + "--http-addr 127.0.0.1:443":                 "--http-addr and --https-addr are both",
		"--https-addr 127.0.0.1:1":                       "no effect without --acme-email",
	} {
		code := cli.ExitOK
		if want != "" {
			code = cli.ExitLocal
		}
		got := kgs.Run(t, "", append(strings.Fields("config print --node-id n1 --initial-cluster n1=127.0.0.1:9080 "+args), "--data-dir", t.TempDir())...).Want(t, code)
		if !strings.Contains(got.Stderr, want) || want == "" && got.Stderr != "" {
			t.Errorf("%s: want %q, got %q", args, want, got.Stderr)
		}
	}
}
