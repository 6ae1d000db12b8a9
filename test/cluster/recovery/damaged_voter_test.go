package recovery

import (
	"io"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// withDamagedVoters returns a cluster of three in which these nodes run, and know of their damage.
func withDamagedVoters(t *testing.T, ids ...string) *harness.Cluster {
	c := harness.Start(t, 3, nil)
	c.WaitNewestCommands(t)
	linked(t, c.Node("n1"), 100)
	harness.MustRestore(t, c.Node("n1"), harness.MustBackup(t, c.Node("n1")))

	for _, id := range ids {
		check.NoError(t, c.Node(id).CatchUp(harness.Patient(t), cluster.Linearizable))
		c.Stop(id)
		flipBits(t, c.Dir(id), inLinks)
		check.ErrorIs(t, c.Restart(id).Backup(harness.Patient(t), io.Discard), store.ErrCorrupt)
		c.WaitFatal(t, id, "checksum")
		c.Crash(id)
		c.Restart(id)
	}

	check.AwaitTrue(t, "only the damaged nodes are unhealthy", func() bool {
		status, err := c.Node("n1").Status(harness.Patient(t))
		return err == nil && !slices.ContainsFunc(status.Nodes, func(n cluster.NodeStatus) bool {
			isDamaged := slices.Contains(ids, n.ID)
			return n.Healthy == isDamaged || n.OnlyDamaged != isDamaged
		})
	})
	return c
}

func TestP13_NobodyCountsOnADamagedVoter(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := withDamagedVoters(t, "n3")

		checks := c.Node("n3").Ready()
		check.False(t, slices.ContainsFunc(checks, func(c cluster.Check) bool { return !c.OK }), "n3 refuses requests")
		check.True(t, slices.ContainsFunc(checks, func(c cluster.Check) bool { return c.Damaged }), "n3 reports its damage")

		check.Error(t, c.Node("n1").Remove(harness.Patient(t), "n2", false), "n3: a file of its state is damaged")
	})
}

func TestADamagedVoterRejoinsWhileAnotherIsDamaged(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := withDamagedVoters(t, "n2", "n3")
		c.Stop("n3")
		c.RunWith(check.Must(cluster.Rejoin(harness.Patient(t), c.Config("n3"))))
		c.WaitRole(t, "n3", harness.Voter)
	})
}
