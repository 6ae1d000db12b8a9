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

func TestAFileWithSpendableCodesIsPrivate(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "keyspace create gifts --redeemable --alphabet crockford32 --length 15")
	code := strings.TrimSpace(kgs.Run(t, "", "codes", "issue", "--keyspace", "gifts", "--uses", "2").Want(t, cli.ExitOK).Stdout)

	for _, tt := range []struct {
		line, stdin string
		want        fs.FileMode
	}{
		{"codes issue --keyspace gifts", "", 0o600},
		{"codes issue --keyspace gifts --group 4 --json", "", 0o600},
		{"keys take --keyspace gifts", "", 0o600},
		{"codes list --keyspace gifts --csv", "", 0o600},
		{"codes redemptions --keyspace gifts", "", 0o600},
		{"codes verify CODE --keyspace gifts", "", 0o600},
		{"keys exclude - --keyspace gifts --dry-run", "CODE\n", 0o600},
		{"codes redeem CODE --keyspace gifts --reference 1", "", 0o600},
		{"codes redeem --keyspace gifts --from-file -", "code,reference\nCODE,1\n", 0o600},
		{"codes redeem CODE --keyspace gifts --reference 2", "", 0o644}, // it takes the last use
		{"codes undo CODE --keyspace gifts --reference 2", "", 0o600},
		{"codes takes --keyspace gifts", "", 0o644},
		{"keys take", "", 0o644},
	} {
		file := check.Must(os.Create(filepath.Join(t.TempDir(), "out")))
		defer file.Close()
		check.NoError(t, file.Chmod(0o644))

		fill := strings.NewReplacer("CODE", code).Replace
		exit := kgs.RunIO(t.Context(), strings.Fields(fill(tt.line)), strings.NewReader(fill(tt.stdin)), file, t.Output())
		if got := check.Must(file.Stat()).Mode(); got != tt.want || exit != cli.ExitOK {
			t.Errorf("kgs %s: exit code %d and the mode %v, want 0 and %v", tt.line, exit, got, tt.want)
		}
	}
}

func TestAnExportWithPasswordHashesIsPrivate(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	modeAfter := func(line string) fs.FileMode {
		file := check.Must(os.Create(filepath.Join(t.TempDir(), "out")))
		defer file.Close()
		check.NoError(t, file.Chmod(0o644))

		check.Equal(t, kgs.RunIO(t.Context(), strings.Fields(line), strings.NewReader(""), file, t.Output()), cli.ExitOK)
		return check.Must(file.Stat()).Mode()
	}

	wantRun(t, cli.ExitOK, "links create https://a.example/")
	check.Equal(t, modeAfter("links export"), 0o644)

	kgs.Run(t, "open sesame", "links", "create", "https://b.example/", "--password-file", "-").Want(t, cli.ExitOK)
	check.Equal(t, modeAfter("links export"), 0o600)
	check.Equal(t, modeAfter("links export --spreadsheet"), 0o600)
}
