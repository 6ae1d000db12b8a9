package process

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestARestartNamesIgnoredSettings(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	c.Leader()
	node, join := c.Nodes[2], "--join="+c.Nodes[0].Addr
	node.WaitReady(patience)

	restart := func(want string, args ...string) {
		t.Helper()
		node.Stop()
		if strings.Contains(node.Output.String(), want) {
			t.Fatalf("the log says %q too early", want)
		}

		node.Args = args
		node.Start()
		check.Until(t, patience, func() (bool, string) {
			return strings.Contains(node.Output.String(), want), "the log lacks " + want
		})
		node.WaitReady(patience)
	}

	restart("--non-voter has no effect", join, "--non-voter")
	restart("--initial-cluster differs from the members", "--initial-cluster", node.ID+"="+node.Addr)

	// Let it join again as a replica, and then drop the flag.
	check.NoError(t, connect(t, c.Nodes[0].URL).Remove(t.Context(), node.ID, true))
	node.WaitExit(patience)
	node.Dir = t.TempDir()
	node.Args = []string{join, "--non-voter"}
	node.Start()
	node.WaitReady(patience)
	restart("stays a read replica", join)
}
