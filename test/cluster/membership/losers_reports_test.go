package membership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestEachLoserAddsTheKeysThatItKnowsOf(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		stopAll(c)
		harness.Recover(t, c.Config("n3"))
		c.Run("n3")
		for _, id := range []string{"n4", "n5"} {
			c.RunJoining(id, nil)
			c.WaitRole(t, id, harness.Voter)
		}

		leader := c.TransferTo(t, "n4")
		harness.MustResumeAll(t, leader)
		known, _ := harness.MustTakeOf(t, leader, "orders", 5)
		c.WaitEqual(t)
		c.Stop("n3")
		missed, _ := harness.MustTakeOf(t, leader, "orders", 20_000)
		stopAll(c)

		winner := runSide(c, majority)
		for range 3 {
			writeMore(t, winner)
		}
		cursor := lastLength(t, winner, "orders").Cursor

		said, err := yieldN3(t, c)
		check.NoError(t, err)
		check.Contains(t, said, "must report too: n4, n5.")
		checkBurned(t, winner, "orders", known)
		checkBurnedAtMost(t, winner, "orders", 5+buffer)

		var n4 cluster.Config
		c.RunJoining("n4", func(cfg *cluster.Config) { n4 = *cfg })
		c.WaitFatal(t, "n4", "a recovery has split")
		c.Stop("n4")
		check.NoError(t, cluster.SendFloors(t.Context(), n4))

		checkBurned(t, winner, "orders", missed)
		checkBurnedAtMost(t, winner, "orders", 20_005+2*buffer)
		check.Equal(t, lastLength(t, winner, "orders").Cursor, cursor)
		check.Equal(t, statsOf(t, winner, "gifts").Burned, 0)
	})
}

func TestAForcedRejoinBurnsAtMostABuffer(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		c.WaitRegistered(t)
		leader := c.TransferTo(t, "n1")
		c.WaitEqual(t)
		c.Stop("n3")

		_, err := cluster.ForceRejoin(c.Config("n3"))
		check.NoError(t, err)
		_, err = cluster.Rejoin(t.Context(), c.Config("n3"))
		check.NoError(t, err)

		checkBurnedAtMost(t, leader, "orders", buffer)
		check.Equal(t, statsOf(t, leader, "gifts").Burned, 0)
	})
}

// Without jumps, both survivors lease the same keys.
func TestTheWinnerTakesTheLosersKeysOutOfItsBuffer(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var keys []string
		c := recoverTwice(t, nil, func(loser *cluster.Node) { keys = harness.List(harness.MustTake(t, loser, 10)) })
		winner := c.Node("n3")
		state, err := winner.Machine().Key(fsm.DefaultKeyspace, keys[0])
		check.NoError(t, err)
		check.True(t, state.Row != nil && state.Row.Purpose == pb.Purpose_LEASE, "the winner has leased the key too")

		check.NoError(t, cluster.SendFloors(t.Context(), c.Config("n2")))
		checkBurned(t, winner, fsm.DefaultKeyspace, keys)
	})
}

// The winner has missed a third of the keys. The lost node has issued a few more than the loser knows of.
func TestASurvivorWithAnOlderLogAdoptsTheLosersMargin(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		leader := c.TransferTo(t, "n1")
		c.Stop("n2")
		for range 4 {
			harness.MustTakeOf(t, leader, "orders", 80_000)
		}
		c.WaitEqual(t)
		next := lastLength(t, leader, "orders").LeasedTo + 100
		stopAll(c)

		harness.Recover(t, c.Config("n2"))
		harness.Recover(t, c.Config("n3"))
		winner := c.Run("n2")
		for range 5 {
			writeMore(t, winner)
		}
		_, err := yieldN3(t, c)
		check.NoError(t, err)

		perm, _, err := winner.Machine().Space("orders")
		check.NoError(t, err)
		checkBurned(t, winner, "orders", []string{string(perm.AppendKey(nil, next))})
	})
}

// n2 has won against n1, and then loses to n3. Only n1 has had the key space.
func TestALoserPassesOnWhatOthersHaveReportedToIt(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		stopAll(c)
		for _, id := range []string{"n1", "n2", "n3"} {
			harness.Recover(t, c.Config(id))
		}

		first := c.Run("n1")
		harness.MustResumeAll(t, first)
		harness.MustCreateKeyspace(t, first, millionKeys("promo", "p-"))
		keys, _ := harness.MustTakeOf(t, first, "promo", 5)
		c.Stop("n1")

		for i, pair := range [][2]string{{"n1", "n2"}, {"n2", "n3"}} {
			loser, winner := pair[0], c.Run(pair[1])
			for range 2 + 3*i {
				writeMore(t, winner)
			}
			c.Run(loser)
			c.WaitFatal(t, loser, "a recovery has split")
			c.Stop(loser)
			check.NoError(t, cluster.SendFloors(t.Context(), c.Config(loser)))
			c.Stop(pair[1])
		}

		winner := c.Run("n3")
		harness.MustCreateKeyspace(t, winner, millionKeys("promo", "p-"))
		checkBurned(t, winner, "promo", keys)
	})
}

func TestARestoreDoesNotHideTheLosersKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		var keys []string
		winner := recoverInHaste(t, c, func(loser *cluster.Node) {
			backup := harness.MustBackup(t, loser)
			keys, _ = harness.MustTakeOf(t, loser, "orders", 5)

			// The restore drops this link, and burns its key.
			perm, _, err := loser.Machine().Space("orders")
			check.NoError(t, err)
			harness.MustCreate(t, loser, harness.AliasTo(string(perm.AppendKey(nil, 900_000)), "http://example.com/"))
			harness.MustRestore(t, loser, backup)
		})

		_, err := yieldN3(t, c)
		check.NoError(t, err)
		checkBurned(t, winner, "orders", keys)
		if mark := lastLength(t, winner, "orders").HighWaterMark; mark > 900_000 {
			t.Errorf("the winner has generated up to %d, want less than the position of the alias", mark)
		}
	})
}

// The batch lies before the fork, but only the recovery has committed it.
func TestTheWinnerBurnsABatchThatOnlyTheSurvivorHad(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		check.NoError(t, c.Node("n3").Transfer(harness.Patient(t), "n3"))
		harness.MustTakeOf(t, c.Node("n3"), "gifts", 10)
		c.Kill("n1")
		c.Kill("n2")
		_, err := c.Node("n3").TakeKeys(harness.Within(t, time.Second), cluster.TakeRequest{Keyspace: "gifts", Count: 7})
		check.Error(t, err)

		winner := recoverInHaste(t, c, func(loser *cluster.Node) {
			check.Equal(t, statsOf(t, loser, "gifts").Issued, 27)
		})
		_, err = yieldN3(t, c)
		check.NoError(t, err)

		check.Equal(t, statsOf(t, winner, "gifts").Burned, 7)
	})
}
