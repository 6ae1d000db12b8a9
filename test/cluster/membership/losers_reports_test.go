package membership

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/numtext"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// millionKeys defines a key space of a million keys.
func millionKeys(name, prefix string) cluster.KeyspaceRequest {
	return cluster.KeyspaceRequest{Name: name, Space: keyspace.Space{Alphabet: "0123456789", Length: 6, Prefix: prefix}}
}

func statsOf(t *testing.T, n *cluster.Node, space string) cluster.KeyspaceStats {
	t.Helper()
	stats, err := n.Keyspace(harness.Patient(t), cluster.Linearizable, space)
	check.NoError(t, err)
	return stats
}

// checkBurned fails unless the node will never issue the keys.
func checkBurned(t *testing.T, n *cluster.Node, space string, keys []string) {
	t.Helper()
	check.NotEqual(t, statsOf(t, n, space).Burned, 0)

	for _, key := range keys {
		state, err := n.Machine().Key(space, key)
		check.NoError(t, err)
		check.Equal(t, state.Row.GetPurpose().String(), "BLOCKED")
	}
}

// buffer is the most keys that a leader buffers of millionKeys.
const buffer = 10_000

func checkBurnedAtMost(t *testing.T, n *cluster.Node, space string, most uint64) {
	t.Helper()
	if burned := statsOf(t, n, space).Burned; burned > most {
		t.Errorf("%d keys of %s are burned, want at most %d", burned, space, most)
	}
}

// startShop returns a cluster that has issued keys of "orders" and codes of "gifts". Its leaders
// jump, so that a floor would cost keys, and its logs are soon compacted.
func startShop(t *testing.T) *harness.Cluster {
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		cfg.NoJumps = false
		cfg.SnapshotInterval = time.Second
		cfg.SnapshotThreshold = 1
		cfg.TrailingLogs = 1
	})

	gifts := millionKeys("gifts", "g-")
	gifts.Redeemable = true
	for _, space := range []cluster.KeyspaceRequest{millionKeys("orders", "o-"), gifts} {
		harness.MustCreateKeyspace(t, c.Node("n3"), space)
		harness.MustTakeOf(t, c.Node("n3"), space.Name, 10)
	}
	c.WaitEqual(t)
	return c
}

// recoverInHaste recovers n3, lets it serve, and stops it. It returns a node of the old majority,
// which has written more since.
func recoverInHaste(t *testing.T, c *harness.Cluster, serve func(loser *cluster.Node)) (winner *cluster.Node) {
	stopAll(c)
	harness.Recover(t, c.Config("n3"))
	serve(c.Run("n3"))
	time.Sleep(3 * time.Second)
	c.Stop("n3")

	winner = runSide(c, majority)
	writeMore(t, winner)
	writeMore(t, winner)
	return winner
}

// yieldN3 starts n3, waits until it has yielded, and reports its keys.
func yieldN3(t *testing.T, c *harness.Cluster) (burned string, err error) {
	c.Run("n3")
	c.WaitFatal(t, "n3", "a recovery has split")
	c.Stop("n3")
	return cluster.SettleFloors(t.Context(), c.Config("n3"))
}

func rejoinN3(t *testing.T, c *harness.Cluster) {
	_, err := cluster.RequestRejoin(c.Config("n3"))
	check.NoError(t, err)
	_, err = cluster.Rejoin(t.Context(), c.Config("n3"))
	check.NoError(t, err)
}

func TestALoserBurnsOnlyTheKeySpacesThatItHasUsed(t *testing.T) {
	t.Parallel()
	for used, idle := range map[string]string{"orders": "gifts", "gifts": "orders"} {
		for _, how := range []string{"yields", "rejoins"} {
			t.Run(used+" "+how, func(t *testing.T) {
				t.Parallel()
				check.Bubble(t, func(t *testing.T) {
					c := startShop(t)
					var keys []string
					winner := recoverInHaste(t, c, func(loser *cluster.Node) {
						keys, _ = harness.MustTakeOf(t, loser, used, 5)
						harness.MustCreateKeyspace(t, loser, millionKeys("unused", "u-"))

						// An alias is no issued key, wherever it lies.
						perm, _, err := loser.Machine().Space("orders")
						check.NoError(t, err)
						harness.MustCreate(t, loser, harness.AliasTo(string(perm.AppendKey(nil, 900_000)), "http://example.com/"))
					})

					if how == "yields" {
						burned, err := yieldN3(t, c)
						check.NoError(t, err)
						check.Contains(t, burned, fmt.Sprintf("%s of %q", numtext.Grouped(statsOf(t, winner, used).Burned), used))
					} else {
						rejoinN3(t, c)
					}

					checkBurned(t, winner, used, keys)
					check.Equal(t, statsOf(t, winner, used).Burned, 5)
					check.Equal(t, statsOf(t, winner, idle).Burned, 0)
				})
			})
		}
	}
}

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

func TestALosersKeysMayUseUpAKeySpace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		winner := recoverInHaste(t, c, func(loser *cluster.Node) {
			// The recovered node adds one jump range, which leaves 100 codes.
			_, err := loser.ChangeKeyspace(harness.Patient(t), cluster.KeyspaceChange{Name: "gifts", Floor: 949_900}, nil)
			check.NoError(t, err)
			harness.MustTakeOf(t, loser, "gifts", 100)
		})

		_, err := yieldN3(t, c)
		check.NoError(t, err)
		check.Equal(t, statsOf(t, winner, "gifts").Left, 0)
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

func TestALosersKeysFollowTheFormAndNotTheName(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		var promo, sale []string
		winner := recoverInHaste(t, c, func(loser *cluster.Node) {
			harness.MustCreateKeyspace(t, loser, millionKeys("promo", "p-"))
			harness.MustCreateKeyspace(t, loser, millionKeys("sale", "s-"))
			promo, _ = harness.MustTakeOf(t, loser, "promo", 7)
			sale, _ = harness.MustTakeOf(t, loser, "sale", 5)
		})
		harness.MustCreateKeyspace(t, winner, millionKeys("promo", "x-"))
		harness.MustCreateKeyspace(t, winner, millionKeys("summer", "s-"))

		said, err := yieldN3(t, c)
		check.NoError(t, err)
		check.Contains(t, said, `5 of "summer", 7 of "promo" as soon as it has such keys`)
		check.Equal(t, statsOf(t, winner, "promo").Burned, 0)
		checkBurned(t, winner, "summer", sale)

		harness.MustCreateKeyspace(t, winner, millionKeys("autumn", "p-"))
		checkBurned(t, winner, "autumn", promo)
		check.Equal(t, statsOf(t, winner, "autumn").Burned, 7)
	})
}

// takeSevenDigits creates a key space that starts at the given length, and takes keys of 7 digits.
func takeSevenDigits(t *testing.T, n *cluster.Node, name string, firstLength int) []string {
	space := millionKeys(name, "t-")
	space.Space.Length = firstLength
	space.Grow = new(true)
	if firstLength == 6 {
		space.Floor = 1_000_000
	}
	harness.MustCreateKeyspace(t, n, space)

	keys, _ := harness.MustTakeOf(t, n, name, 5)
	check.Equal(t, len(keys[0]), len("t-")+7)
	return keys
}

func TestALosersKeysReachALengthToWhichOneSideHasGrown(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		loser, winner int // their first lengths
		hasShorter    bool
		waiting       string
	}{
		"the loser has grown":           {loser: 6, winner: 7, waiting: `1,000,000 of "tickets" as soon as`},
		"the winner has grown":          {loser: 7, winner: 6},
		"the winner has two key spaces": {loser: 6, winner: 7, hasShorter: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				c.WaitEqual(t)
				var keys []string
				var leasedTo uint64
				winner := recoverInHaste(t, c, func(loser *cluster.Node) {
					takeSevenDigits(t, loser, "tickets", tt.loser)

					// The winner must not take the same keys before the sides meet.
					_, err := loser.ChangeKeyspace(harness.Patient(t), cluster.KeyspaceChange{Name: "tickets", Floor: 4_000_000}, nil)
					check.NoError(t, err)
					keys, _ = harness.MustTakeOf(t, loser, "tickets", 5)
					leasedTo = lastLength(t, loser, "tickets").LeasedTo
				})
				if tt.hasShorter {
					harness.MustCreateKeyspace(t, winner, millionKeys("short", "t-"))
				}
				takeSevenDigits(t, winner, "tickets", tt.winner)

				burned, err := yieldN3(t, c)
				check.NoError(t, err)
				check.Contains(t, burned, tt.waiting)

				checkBurned(t, winner, "tickets", keys)
				if tt.hasShorter {
					check.Contains(t, burned, `1,000,000 of "short"`)
					check.Equal(t, statsOf(t, winner, "short").Left, 0)
				}

				const buffer = 100_000
				if end := lastLength(t, winner, "tickets").LeasedTo; end > leasedTo+buffer {
					t.Errorf("the winner has burned up to %d, but the loser has leased only up to %d", end, leasedTo)
				}
			})
		})
	}
}

func lastLength(t *testing.T, n *cluster.Node, space string) *pb.Keyspace {
	t.Helper()
	lengths, err := n.Machine().Lengths(space)
	check.NoError(t, err)
	return lengths[len(lengths)-1]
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

func TestASurvivorKnowsTheTimeOfItsLastWrite(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		time.Sleep(5 * time.Second)
		before := time.Now().Truncate(time.Millisecond)
		harness.MustCreate(t, c.Node("n3"), harness.AliasTo("last-link", "http://example.com/"))
		after := time.Now()

		time.Sleep(5 * time.Second)
		c.Kill("n3")
		stopAll(c)

		if got := harness.Recover(t, c.Config("n3")).LastWrite; got.Before(before) || got.After(after) {
			t.Errorf("LastWrite = %v, want from %v to %v", got, before, after)
		}
	})
}

func TestALoneLostNodeSaysThatAnotherSideRuns(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitEqual(t)
		leader := c.TransferTo(t, "n1")
		c.Stop("n3")
		writeMore(t, leader)
		stopAll(c)

		harness.Recover(t, c.Config("n3"))
		c.Run("n3")
		lost := c.Run("n1")
		check.AwaitTrue(t, "the check of the leader names n3", func() bool {
			return slices.ContainsFunc(lost.Ready(), func(c cluster.Check) bool {
				return !c.OK && strings.Contains(c.Detail, "another side of this cluster runs on n3")
			})
		})
	})
}

// Its batches of codes are from before the fork, so the winner has them.
func TestAnIdleOldNodeNeedsNoAnswerOfTheWinner(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		stopAll(c)
		harness.Recover(t, c.Config("n1"))
		writeMore(t, c.Run("n1"))

		c.Run("n3")
		c.WaitFatal(t, "n3", "a recovery has split")
		c.Stop("n3")
		c.Stop("n1")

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
