package process

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestP13_WarningsAboutDisks(t *testing.T) {
	t.Parallel()
	c := startOnSmallDisks(t)
	admin := newOnCall(t, c, c.Nodes[0], "")
	n3 := c.Nodes[2]
	enlarge := func(n *proc.Node) {
		check.NoError(t, resizeTmpfs(n.Dir, "1g"))
	}

	enlarge(c.Nodes[0])
	enlarge(c.Nodes[1])
	admin.pastes(admin.sees("KgsDiskLow", n3.ID))

	free := hog(t, n3)
	admin.sees("KgsDiskFull", n3.ID)

	free()
	enlarge(n3)
	admin.seesNothing()
}
