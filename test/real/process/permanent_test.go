package process

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestPermanentFaults checks which faults get the exit code after which systemd gives up.
func TestPermanentFaults(t *testing.T) {
	const passing, permanent = 1, 78
	t.Setenv("KGS_PERMANENT_EXIT_CODE", "78")

	c := proc.Start(t, 3)
	c.Leader()
	node := c.Nodes[2]
	node.WaitReady(patience)
	check.Equal(t, node.Stop(), 0)

	usual := node.Args
	exitCode := func(args ...string) int {
		node.Args = slices.Concat(usual, args)
		node.Start()
		node.Args = usual
		return node.WaitExit(patience)
	}

	// Wrong settings.
	check.Equal(t, exitCode("--no-such-flag"), permanent)
	check.Equal(t, exitCode("--log-level", "loud"), permanent)
	check.Equal(t, exitCode("--data-dir", c.Nodes[0].Dir), permanent)

	// Volumes that are not mounted yet.
	missing := filepath.Join(t.TempDir(), "missing")
	check.Equal(t, exitCode("--config", missing), passing)
	check.Equal(t, exitCode("--tls-cert", missing, "--tls-key", missing, "--tls-ca", missing), passing)
	check.Equal(t, exitCode("--data-dir", missing), passing)

	// A busy port.
	taken, err := net.Listen("tcp", node.Addr)
	check.NoError(t, err)
	check.Equal(t, exitCode(), passing)
	check.NoError(t, taken.Close())

	// Damage.
	damaged := t.TempDir()
	check.NoError(t, os.CopyFS(damaged, os.DirFS(node.Dir)))
	check.NoError(t, os.Remove(filepath.Join(damaged, "raft", "vote.db")))
	check.Equal(t, exitCode("--data-dir", damaged), permanent)

	// A removal, and the start after it.
	node.Start()
	node.WaitReady(patience)
	check.NoError(t, connect(t, c.Nodes[0].URL).Remove(t.Context(), node.ID, true))
	check.Equal(t, node.WaitExit(patience), permanent)
	check.Equal(t, exitCode(), permanent)
}
