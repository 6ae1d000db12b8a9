package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// commandsAt returns a function that runs a command line against a node.
func commandsAt(t *testing.T, addr string) func(stdin, line string) clitest.Result {
	return func(stdin, line string) clitest.Result {
		return kgs.Run(t, stdin, append(strings.Fields(line), "--addr", addr)...)
	}
}

func TestARestoreThatCannotAskDiscardsNoLink(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, oneNode(t))
	backup := run("", "snapshot save -").Want(t, cli.ExitOK).Stdout
	run(backup, "snapshot restore -").Want(t, cli.ExitOK)

	run("", "links create https://a.example/ --alias newer").Want(t, cli.ExitOK)
	for _, flags := range []string{"", "--json", "--detach"} {
		run(backup, "snapshot restore - "+flags).Want(t, cli.ExitLocal, "nothing was restored", "has 1 link", "--yes")
	}
	run("", "links get newer").Want(t, cli.ExitOK)

	run(backup, "snapshot restore - --yes").Want(t, cli.ExitOK)
	run("", "links get newer").Want(t, cli.ExitServer)
}

func TestAScriptKeepsTheBackupOfALostCluster(t *testing.T) {
	t.Parallel()
	for name, fill := range map[string]string{
		"links": "links create https://a.example/ --alias printed",
		"keys":  "keys take -n 3 --idempotency-key logged",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			lost, mistaken := commandsAt(t, oneNode(t)), commandsAt(t, oneNode(t))
			file := filepath.Join(t.TempDir(), "night.backup")
			save := "snapshot save " + file

			lost("", fill).Want(t, cli.ExitOK)
			lost("", save).Want(t, cli.ExitOK)
			kept := check.Must(os.ReadFile(file))
			mistaken("", save).Want(t, cli.ExitLocal, "nothing was saved", "another cluster", "--yes")
			check.Equal(t, string(check.Must(os.ReadFile(file))) == string(kept), true)

			// An answer, a cluster that has more, and a file that is no backup all let the command go on.
			mistaken("", save+" --yes").Want(t, cli.ExitOK)
			lost("", save).Want(t, cli.ExitOK)
			check.NoError(t, os.WriteFile(file, []byte("notes"), 0o600))
			mistaken("", save).Want(t, cli.ExitOK)

			// After the restore, the nightly job works again.
			check.NoError(t, os.WriteFile(file, kept, 0o600))
			mistaken("", "snapshot restore "+file).Want(t, cli.ExitOK)
			mistaken("", save).Want(t, cli.ExitOK)
		})
	}
}

func TestAScriptOverwritesTheBackupOfItsOwnCluster(t *testing.T) {
	t.Parallel()
	run := commandsAt(t, oneNode(t))
	save := "snapshot save " + filepath.Join(t.TempDir(), "night.backup")

	run("", "links create https://a.example/ --alias brief").Want(t, cli.ExitOK)
	run("", save).Want(t, cli.ExitOK)
	run("", "links delete brief").Want(t, cli.ExitOK)
	run("", save).Want(t, cli.ExitOK)
}
