package main

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/serve"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

func TestDevUsesOrNamesTheEnvironment(t *testing.T) {
	t.Setenv("KGS_AUTH", "")
	if got := kgs.Run(t, "", "dev", "--data-dir", t.TempDir()); got.Code != cli.ExitLocal ||
		!strings.Contains(got.Stderr, "KGS_AUTH is empty") {
		t.Errorf(`an empty KGS_AUTH: got %+v, want Code = %v and its name in Stderr`,
			got, cli.ExitLocal)
	}
	t.Setenv("KGS_HTTP_ADDR", "127.0.0.1:1")
	want := "kgs dev ignores KGS_HTTP_ADDR"
	if got := kgs.Run(t, "", "dev", "--data-dir", t.TempDir()).Want(t, cli.ExitLocal); !strings.Contains(got.Stderr, want) {
		t.Errorf("a setting of single nodes: got %+v, want %q in Stderr", got, want)
	}
	want = "KGS_AUTH is empty"
	if got := kgs.Run(t, "", "config", "print").Want(t, cli.ExitLocal); !strings.Contains(got.Stderr, want) {
		t.Errorf("serve with an empty KGS_AUTH: got %+v, want %q in Stderr", got, want)
	}
}

// Every setting of serve is either set by dev, or reaches the nodes through the environment.
func TestDevPassesSettings(t *testing.T) {
	own := []string{
		"node-id", "data-dir", "http-addr", "http-advertise", "cluster-addr", "cluster-advertise", "initial-cluster", "auto-init", "join", "non-voter",
		"wipe-and-rejoin", "admin-token-file", "oidc-issuer", "oidc-client-id", "oidc-client-secret-file", "oidc-roles", "oidc-page-url", "oidc-groups-claim",
		"oidc-scopes", "oidc-trust-email", "oidc-session-ttl", "tls-cert", "tls-key", "tls-ca", "http-tls-cert", "http-tls-key",
		"acme-email", "acme-directory", "acme-ca", "https-addr", "redirect-addr", "config", "debug-addr", "insecure",
	}
	for i, name := range own {
		own[i] = settings.EnvName(name)
	}
	serve.NewCommand("").Flags().VisitAll(func(f *pflag.Flag) { t.Setenv(settings.EnvName(f.Name), "x") })
	t.Setenv("KGS_MEMORY_MIB", "900") // dev reads it, to divide it among the nodes
	got := kgs.Run(t, "", "dev", "--data-dir", t.TempDir()).Want(t, cli.ExitLocal)
	clitest.CheckContains(t, got.Stderr, "kgs dev ignores "+strings.Join(own, ", ")+": ", `--auth "x"`)
}
