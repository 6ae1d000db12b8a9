package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestALostNodeDoesNotAskTheSurvivorToReport(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		stopAll(c)
		harness.Recover(t, c.Config("n1"))
		writeMore(t, c.Run("n1"))

		said, err := yieldN3(t, c)
		check.NoError(t, err)
		check.Contains(t, said, "none. Its side may have issued more, so these members must report too: n2.")
	})
}

func TestACopyOfAHealthyMemberBurnsNothing(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		c.WaitRegistered(t)
		stopAll(c)
		dir := copyOfDir(t, c.Dir("n3"))
		harness.Recover(t, onDir(c, "n3", dir))

		drill, _, _ := onAnotherHost(t, c, "n3", dir)
		harness.MustResumeAll(t, drill)
		harness.MustTakeOf(t, drill, "orders", 5)
		check.NoError(t, drill.Close())

		production := runSide(c, []string{"n3", "n1", "n2"})
		writeMore(t, production)

		drill, cfg, ended := onAnotherHost(t, c, "n3", dir)
		select {
		case err := <-ended:
			check.Error(t, err, "a recovery has split")
		case <-time.After(time.Minute):
			t.Fatal("the copy has not yielded")
		}
		drill.Close()

		check.Error(t, cluster.SendFloors(t.Context(), cfg), "kgs keyspace update orders --floor ")
		check.Equal(t, statsOf(t, production, "orders").Burned, 0)
	})
}

// The winner knows all keys and codes that the node reports.
func TestTheReportOfAnIdleOldNodeBurnsNothing(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		stopAll(c)
		harness.Recover(t, c.Config("n1"))
		writeMore(t, c.Run("n1"))

		c.Run("n3")
		c.WaitFatal(t, "n3", "a recovery has split")
		c.Stop("n3")

		burned, err := cluster.SettleFloors(t.Context(), c.Config("n3"))
		check.NoError(t, err)
		check.Contains(t, burned, "none", "must report too: n2.")
	})
}

// The survivor has the address of a lost member, whose disk may still know of more keys.
func TestAMemberMustReportAlthoughTheWinnerHasItsAddress(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		stopAll(c)

		moved := c.Config("n1")
		moved.ClusterAddr = harness.Addr("n2")
		moved.Network = c.Net.Node("n2")
		harness.Recover(t, moved)
		c.Net.Up("n2")
		writeMore(t, c.RunWith(moved))

		c.Run("n3")
		c.WaitFatal(t, "n3", "a recovery has split")
		c.Stop("n3")

		burned, err := cluster.SettleFloors(t.Context(), c.Config("n3"))
		check.NoError(t, err)
		check.Contains(t, burned, "must report too: n1, n2.") // the survivor could be a copy of n1
	})
}
