//go:build unix

package main

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAFileWithATokenIsPrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "n1")
	t.Setenv("KGS_ADDR", kgs.Serve(t, clitest.ServeArgs(t, dir, "--auth", "on")).URL)
	t.Setenv("KGS_TOKEN", awaitAdminToken(t, dir))

	for _, tt := range []struct {
		args []string
		want fs.FileMode
	}{
		{[]string{"generate"}, 0o600},
		{[]string{"create", "--role", "read", "--json"}, 0o600},
		{[]string{"recover", "--data-dir", dir}, 0o600},
		{[]string{"list"}, 0o644}, // it prints no secret
	} {
		file := check.Must(os.Create(filepath.Join(t.TempDir(), "out")))
		defer file.Close()
		check.NoError(t, file.Chmod(0o644))

		code := kgs.RunIO(t.Context(), append([]string{"token"}, tt.args...), strings.NewReader(""), file, t.Output())
		check.Equal(t, code, cli.ExitOK)
		if got := check.Must(file.Stat()).Mode(); got != tt.want {
			t.Errorf("kgs token %s: the file has the mode %v, want %v", tt.args[0], got, tt.want)
		}
	}
}

func TestAFileWithABackupOrAWebhookSecretIsPrivate(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	redirect := func(line string) (output []byte) {
		file := check.Must(os.Create(filepath.Join(t.TempDir(), "out")))
		defer file.Close()
		check.NoError(t, file.Chmod(0o644))

		code := kgs.RunIO(t.Context(), strings.Fields(line), strings.NewReader(""), file, t.Output())
		check.Equal(t, code, cli.ExitOK)
		if got := check.Must(file.Stat()).Mode(); got != 0o600 {
			t.Errorf("kgs %s: the file has the mode %v, want 600", line, got)
		}
		return check.Must(os.ReadFile(file.Name()))
	}

	redirect("snapshot save -")

	var webhook client.Webhook
	check.NoError(t, json.Unmarshal(redirect("webhooks create https://a.example/ --paused --json"), &webhook))
	redirect("webhooks rotate " + webhook.ID)
}
