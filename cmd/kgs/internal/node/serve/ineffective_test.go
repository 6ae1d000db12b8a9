package serve

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestIneffectiveSettings(t *testing.T) {
	for args, want := range map[string]string{
		"":                                      "",
		"--backup-interval 24h":                 "--backup-interval has no effect: without --backup-dir",
		"--backup-keep 30 --s3-region eu":       "--backup-keep and --s3-region have no effect: without --backup-dir",
		"--backup-keep 30 --backup-dir backups": "",

		"--s3-endpoint https://s3.example --backup-dir bucket/kgs":      "--s3-endpoint has no effect: --backup-dir does not start with s3://",
		"--s3-endpoint https://s3.example --backup-dir s3://bucket/kgs": "",
		"--s3-endpoint= --backup-dir backups":                           "",

		"--oidc-session-ttl 1h --oidc-scopes a": "--oidc-scopes and --oidc-session-ttl have no effect: without --oidc-issuer",
		"--oidc-trust-email":                    "--oidc-trust-email has no effect: without --oidc-issuer",
		"--oidc-trust-email=false":              "",

		"--oidc-issuer https://id.example --oidc-groups-claim teams --oidc-roles domain:example.org=read": "--oidc-groups-claim has no effect: --oidc-roles has no rule",
		"--oidc-issuer https://id.example --oidc-groups-claim teams --oidc-roles group:ops=admin":         "",
	} {
		f, flags := newNodeFlags()
		check.NoError(t, flags.Parse(strings.Fields(args)))
		from, err := settings.Apply(flags)
		check.NoError(t, err)

		got := strings.Join(f.ineffectiveSettings(flags, from), "\n")
		if !strings.HasPrefix(got, want) || (got == "") != (want == "") || strings.Contains(got, "\n") {
			t.Errorf("%s: got %q, want one warning that starts with %q", args, got, want)
		}
	}
}

func TestNodeWithIneffectiveSettingsWarnsAndStaysHealthy(t *testing.T) {
	t.Setenv("KGS_BACKUP_INTERVAL", "1h")
	const warning = "KGS_BACKUP_INTERVAL has no effect: without --backup-dir, this node writes no backups"
	args := clitest.ServeArgs(t, filepath.Join(t.TempDir(), "n1"))

	node := kgs.Serve(t, args)
	status, err := clitest.NewClient(t, node.URL).ClusterStatus(t.Context())
	node.Stop()

	check.NoError(t, err)
	for _, w := range status.Warnings {
		check.NotEqual(t, w.Name, "KgsSettingWrong")
	}
	check.Contains(t, node.Log.String(), warning)
}

func TestConfigPrintWarnsOfIneffectiveSettings(t *testing.T) {
	t.Setenv("OTEL_SDK_DISABLED", "true")
	file := clitest.WriteFile(t, "backup-dir: bucket/kgs\ns3-endpoint: https://s3.example\notlp-endpoint: http://127.0.0.1:4318\n")
	args := clitest.ServeArgs(t, t.TempDir(), "--config", file)

	got := kgs.Run(t, "", append([]string{"config", "print"}, args[1:]...)...)

	check.Equal(t, got.Code, cli.ExitOK)
	check.Contains(t, got.Stderr,
		"warning: s3-endpoint ("+file+":2) has no effect: backup-dir ("+file+":1) does not start with s3://",
		"warning: --otlp-endpoint has no effect")
}
