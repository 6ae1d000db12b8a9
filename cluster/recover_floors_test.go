package cluster_test

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A winner in the middle of its upgrade cannot burn single runs yet.
func TestAWinnerWithAnOlderCommandSetTakesFloors(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			if cfg.NodeID == "n2" {
				cfg.KnowCommands(cmdset.ReportedKeys - 1)
			}
		})
		create := func(n *cluster.Node, name string) {
			form := keyspace.Space{Alphabet: "0123456789", Length: 6, Prefix: name}
			harness.MustCreateKeyspace(t, n, &pb.CreateKeyspace{Keyspace: harness.WithForm(form, &pb.Keyspace{Name: name})})
		}
		check.AwaitTrue(t, "the version is raised", func() bool { return c.Node("n3").Machine().Version() == cmdset.ReportedKeys-1 })
		create(c.Node("n3"), "orders")
		c.WaitEqual(t)
		for _, id := range c.Up() {
			c.Stop(id)
		}

		harness.Recover(t, c.Config("n3"))
		loser := c.Run("n3")
		create(loser, "promo")
		harness.MustTakeOf(t, loser, "promo", 5)
		keys, _ := harness.MustTakeOf(t, loser, "orders", 5)
		c.Stop("n3")

		winner := c.Run("n1")
		c.Run("n2")
		for range 60 {
			harness.MustCreate(t, winner, harness.LinkTo("http://example.com/"))
		}
		c.Run("n3")
		c.WaitFatal(t, "n3", "a recovery has split")
		c.Stop("n3")

		burned, err := cluster.SettleFloors(t.Context(), c.Config("n3"))
		check.Equal(t, burned, `100,005 of "orders"`)
		check.Error(t, err, `the floor 100005 of key space "promo" (it has no such key space`)

		_, err = winner.Keyspace(harness.Patient(t), cluster.Linearizable, "orders")
		check.NoError(t, err)
		state, err := winner.Machine().Key("orders", keys[4])
		check.NoError(t, err)
		check.Equal(t, state.Row.GetPurpose().String(), "BLOCKED")
	})
}
