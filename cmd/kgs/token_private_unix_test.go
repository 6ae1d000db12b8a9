//go:build unix

package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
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
