package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyTypedCommandsGetTheNewerQuestions(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	wantRun(t, cli.ExitOK, "links create https://a.example/")
	backup := filepath.Join(t.TempDir(), "latest.backup")
	wantRun(t, cli.ExitOK, "snapshot save "+backup)

	// Like sudo without use_pty, this shell waits for its command in the same process group.
	sudo := slices.Clone(clitest.Script)
	sudo[0] = filepath.Join(t.TempDir(), "sudo")
	check.NoError(t, os.Symlink(check.Must(exec.LookPath("sh")), sudo[0]))

	for _, tt := range []struct {
		name   string
		caller []string
		asks   bool
	}{
		{"typed", nil, true},
		{"script", clitest.Script, false},
		{"CI", []string{"env", "CI=true"}, false},
		{"no prompt", []string{"env", "KGS_NO_PROMPT=1"}, false},
		{"prompt", []string{"env", "KGS_NO_PROMPT=0"}, true},
		{"typed sudo", sudo, true},
		{"sudo in a script", slices.Concat(clitest.Script, sudo), false},
		{"script below sudo", slices.Concat(sudo, clitest.Script), false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			newer := clitest.OnTerminalBelow(t, tt.caller, clitest.Yes, "snapshot", "save", backup)
			check.Equal(t, newer.Question != "", tt.asks)
			check.Equal(t, newer.Code, cli.ExitOK)

			older := clitest.OnTerminalBelow(t, tt.caller, clitest.No, "snapshot", "restore", backup)
			check.Equal(t, older.Code, cli.ExitLocal)
			check.Contains(t, older.Question, "Restore cluster")
		})
	}
}
