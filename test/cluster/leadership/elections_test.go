package leadership

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Raft reports each leadership change through a channel and blocks its main loop if nobody reads it (see
// NotifyCh in raft's Config). So the node must always read it, no matter what else it is doing.
func TestManyElections(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.MemDisks{}.Tune)
		keys := harness.NewKeyring(t)
		for i := range 150 {
			leader := c.WaitLeader()
			if i%15 == 0 {
				keys.Add("leader", harness.List(harness.MustTake(t, c.Node(leader), 10))...)
			}
			c.Isolate(leader)
			c.WaitLeaderOther(leader)
			c.Heal()
		}
		for _, id := range c.Up() { // every node can still win and lose elections
			keys.Add(id, harness.List(harness.MustTake(t, c.TransferTo(t, id), 10))...)
		}
		c.WaitEqual(t)
	})
}
