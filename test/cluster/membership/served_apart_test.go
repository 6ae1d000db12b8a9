package membership

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// openShop creates the key spaces "orders" and "gifts". It returns two codes, of which the first is spent.
func openShop(t *testing.T, c *harness.Cluster) (codes []string) {
	c.WaitNewestCommands(t)
	n := c.Node("n1")
	gifts := millionKeys("gifts", "g-")
	gifts.Keyspace.Redeemable = true
	harness.MustCreateKeyspace(t, n, gifts)
	harness.MustCreateKeyspace(t, n, millionKeys("orders", "o-"))

	harness.MustTakeOf(t, n, "orders", 10)
	codes, _ = harness.MustTakeOf(t, n, "gifts", 2)
	check.NoError(t, redeem(t, n, codes[0], "order-0"))
	return codes
}

func redeem(t *testing.T, n *cluster.Node, code, order string) error {
	_, outcome := n.ChangeCode(harness.Patient(t), &pb.ChangeCode{Keyspace: "gifts", Code: code, Reference: order}, nil)
	return outcome.Err
}

// serveFromAnOldCopy grows a cluster from n1 to three nodes. Then n1 runs alone on a copy from the
// time before, until the others refuse it. The function returns the settings of that copy.
func serveFromAnOldCopy(t *testing.T, c *harness.Cluster, serve func(apart *cluster.Node)) cluster.Config {
	c.Stop("n1")
	old := onDir(c, "n1", copyOfDir(t, c.Dir("n1")))
	c.Restart("n1")
	for _, id := range []string{"n2", "n3"} {
		c.RunJoining(id, nil)
		c.WaitRole(t, id, harness.Voter)
	}
	time.Sleep(3 * time.Second)
	stopAll(c)

	c.Net.Up("n1")
	serve(c.RunWith(old))
	c.Stop("n1")

	for _, id := range []string{"n2", "n3"} {
		c.Net.Up(id)
		c.RunJoining(id, func(cfg *cluster.Config) { cfg.Join = []string{harness.Addr("n1")} })
	}
	c.WaitLeader()

	c.Net.Up("n1")
	c.RunWith(old)
	c.WaitFatal(t, "n1", "old copy")
	c.Stop("n1")
	return old
}

// A stale copy of a data directory serves requests, and then rejoins. The node reports its keys and redemptions to
// the cluster.
func TestP1_AnOldCopyReportsItsKeys(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		codes := openShop(t, c)
		var keys []string
		old := serveFromAnOldCopy(t, c, func(apart *cluster.Node) {
			keys, _ = harness.MustTakeOf(t, apart, "orders", 500)
		})

		rejoinAsUsual(t, c, old)

		checkBurned(t, c.Node("n1"), "orders", keys)
		check.NoError(t, redeem(t, c.Node("n1"), codes[1], "order-1")) // the copy has redeemed nothing
	})
}

func TestP1_AnOldCopyReportsItsExclusions(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		openShop(t, c)
		excluded := map[string][]string{fsm.DefaultKeyspace: {"abc123"}, "flyers": {"f-123456"}}
		for number := range fsm.MaxExclude + 1 {
			excluded["orders"] = append(excluded["orders"], fmt.Sprint("o-", 500_000+number))
		}
		exclude := func(n *cluster.Node, space string, o cluster.ExcludeOptions) (added uint64) {
			for part := range slices.Chunk(excluded[space], fsm.MaxExclude) {
				report, outcome := n.ExcludeKeys(harness.Patient(t), space, part, o, nil)
				check.NoError(t, outcome.Err)
				added += report.Added
			}
			return added
		}
		old := serveFromAnOldCopy(t, c, func(apart *cluster.Node) {
			harness.MustCreateKeyspace(t, apart, millionKeys("flyers", "f-"))
			for space := range excluded {
				exclude(apart, space, cluster.ExcludeOptions{})
			}
		})

		log := logOfRejoin(t, c, old)

		check.Contains(t, log, "it has no such key space; if you create one, repeat them")
		for _, space := range []string{fsm.DefaultKeyspace, "orders"} {
			check.Equal(t, exclude(c.Node("n2"), space, cluster.ExcludeOptions{DryRun: true, InUse: true}), 0)
		}
	})
}

// A job has returned its keys to the cluster, and gets them once more from the old copy.
func TestP1_AnOldCopyReportsTheKeysThatItHasReplayed(t *testing.T) {
	t.Parallel()
	for _, replays := range []bool{true, false} {
		check.Bubble(t, func(t *testing.T) {
			c := harness.Start(t, 1, nil)
			openShop(t, c)
			job := cluster.TakeRequest{Keyspace: "orders", Count: 100, Idempotency: harness.Idem("nightly")}
			taken := check.Must(c.Node("n1").TakeKeys(harness.Patient(t), job))
			old := serveFromAnOldCopy(t, c, func(apart *cluster.Node) {
				if replays {
					check.DeepEqual(t, harness.List(check.Must(apart.TakeKeys(harness.Patient(t), job))), harness.List(taken))
				}
			})
			check.NoError(t, c.Node("n2").ReturnKeys(harness.Patient(t), "", taken.Receipt, harness.List(taken), nil).Err)

			rejoinAsUsual(t, c, old)

			check.Equal(t, statsOf(t, c.Node("n2"), "orders").Returned == 0, replays)
		})
	}
}

// The old copies issue more keys than the recovery of the intact node burns.
func TestP1_OldCopiesReportTheirKeysAfterARecovery(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		openShop(t, c)
		copies := rollBackMajorityAfter(t, c, func(n *cluster.Node) { harness.MustTakeOf(t, n, "orders", 1) })
		var keys []string
		for range 3 {
			keys, _ = harness.MustTakeOf(t, c.Node("n1"), "orders", 100_000)
		}

		c.Net.Up("n3")
		c.Run("n3")
		c.WaitFatal(t, "n1", "old copy")
		stopAll(c)
		harness.Recover(t, c.Config("n3"))
		c.Restart("n3")
		rejoinAsUsual(t, c, onDir(c, "n1", copies["n1"]))

		checkBurned(t, c.Node("n3"), "orders", keys[len(keys)-10:])
	})
}

// n1 and n2 serve from old copies. Then n2 gets its real data directory back, so the cluster has all
// voters that the copy of n1 knows.
func TestP1_AnOldCopyReportsBesideItsFormerVoters(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		openShop(t, c)
		intact := c.Config("n2")
		copies := rollBackMajorityAfter(t, c, func(n *cluster.Node) { harness.MustTakeOf(t, n, "orders", 1) })
		keys, _ := harness.MustTakeOf(t, c.Node("n1"), "orders", 50_000)
		time.Sleep(3 * time.Second)
		stopAll(c)

		// n3 refuses n1, before n1 can take the real n2 for an old copy.
		old := onDir(c, "n1", copies["n1"])
		c.Restart("n3")
		c.Net.Up("n1")
		c.RunWith(old)
		c.WaitFatal(t, "n1", "old copy")
		c.Stop("n1")

		c.Net.Up("n2")
		c.RunWith(intact)
		rejoinAsUsual(t, c, old)

		checkBurned(t, c.Node("n3"), "orders", keys[len(keys)-10:])
	})
}

// The lost nodes return from copies that are older than the recovery. Whichever side loses has issued keys
// before the recovery's index that the other side does not know of.
func TestP1_ALoserReportsKeysFromBeforeTheRecovery(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		code := openShop(t, c)[1]
		var keys []string
		rollBackMajorityAfter(t, c, func(n *cluster.Node) {
			keys, _ = harness.MustTakeOf(t, n, "orders", 50_000)
			check.NoError(t, redeem(t, n, code, "order-1"))
		})

		winner := c.Node("n1")
		for range 3 {
			writeMore(t, winner)
		}
		harness.Recover(t, c.Config("n3"))
		c.Net.Up("n3")
		check.Must(yieldN3(t, c))

		checkBurned(t, winner, "orders", keys[len(keys)-10:])
		check.ErrorIs(t, redeem(t, winner, code, "order-2"), fsm.ErrRedemptionsLost)
	})
}

// A pool has taken its keys before the split, and returns them afterwards.
func TestALoserLeavesOutTheLeasesFromBeforeTheFork(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startShop(t)
		pool, receipt := harness.MustTakeOf(t, c.Node("n1"), "orders", 20_000)
		c.WaitEqual(t)

		var apart []string
		winner := recoverInHaste(t, c, func(loser *cluster.Node) { apart, _ = harness.MustTakeOf(t, loser, "orders", 10) })
		check.Must(yieldN3(t, c))
		rejoinN3(t, c)
		checkBurned(t, winner, "orders", apart)

		check.NoError(t, winner.ReturnKeys(harness.Patient(t), "", receipt, pool, nil).Err)
		check.Equal(t, statsOf(t, winner, "orders").Returned, 20_000)
	})
}

// All nodes seem lost, so a new n1 serves from the backup. Then n2 and n3 return.
func TestP1_ARestoredClusterReportsToItsOriginal(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		openShop(t, c)
		file := harness.MustBackup(t, c.Node("n1"))
		c.WaitEqual(t)
		stopAll(c)

		alone := onDir(c, "n1", t.TempDir())
		alone.InitialCluster = map[string]string{"n1": harness.Addr("n1")}
		c.Net.Up("n1")
		n := c.RunWith(alone)
		c.WaitNewestCommands(t)
		check.Must(harness.Restore(harness.Patient(t), n, file, cluster.RestoreRequest{Floors: cluster.Floors{Auto: true}}))
		harness.MustResumeAll(t, n)
		keys, _ := harness.MustTakeOf(t, n, "orders", 10)

		c.Restart("n2")
		c.Restart("n3")
		c.WaitFatal(t, "n1", "has founded cluster")
		c.Stop("n1")
		c.Remove(t, "n1")
		rejoinAsUsual(t, c, alone)

		checkBurned(t, c.Node("n2"), "orders", keys)
	})
}

// The only node's disk seems lost, so a new cluster takes over with its backup. Then the disk is found.
func TestP1_AnOriginalReportsToItsRestoredCluster(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		first := harness.Start(t, 1, nil)
		openShop(t, first)
		file := harness.MustBackup(t, first.Node("n1"))
		var keys []string
		for range 3 { // more than the automatic floor covers
			keys, _ = harness.MustTakeOf(t, first.Node("n1"), "orders", 100_000)
		}
		first.Stop("n1")

		c := harness.Start(t, 3, nil)
		c.WaitNewestCommands(t)
		check.Must(harness.Restore(harness.Patient(t), c.Node("n2"), file, cluster.RestoreRequest{Floors: cluster.Floors{Auto: true}}))
		c.WaitEqual(t)
		c.Stop("n1")

		original := onDir(c, "n1", first.Dir("n1"))
		original.InitialCluster = map[string]string{"n1": harness.Addr("n1")}
		c.Net.Up("n1")
		c.RunWith(original)
		c.WaitFatal(t, "n1", "has founded cluster")
		c.Stop("n1")
		c.Remove(t, "n1")
		rejoinAsUsual(t, c, original)

		checkBurned(t, c.Node("n2"), "orders", keys[len(keys)-10:])
	})
}

func TestOnlyForceLetsTheOnlyMemberRejoin(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitRegistered(t)
		c.Stop("n1")

		_, err := cluster.RequestRejoin(c.Config("n1"))
		check.Error(t, err, "--force")
		check.Equal(t, check.Must(cluster.ForceRejoin(c.Config("n1"))), "n1")
	})
}

func TestP11_RedemptionsApartSuspendTheKeySpace(t *testing.T) {
	t.Parallel()
	type serving = func(apart *cluster.Node)
	for name, history := range map[string]struct {
		nodes int
		run   func(*testing.T, *harness.Cluster, serving)
	}{
		"an old copy": {1, func(t *testing.T, c *harness.Cluster, serve serving) {
			rejoinAsUsual(t, c, serveFromAnOldCopy(t, c, serve))
		}},
		"a forced rejoin": {3, func(t *testing.T, c *harness.Cluster, serve serving) {
			rollBackMajorityAfter(t, c, serve)
			check.Must(cluster.ForceRejoin(c.Config("n3")))
			check.Must(cluster.Rejoin(harness.Patient(t), c.Config("n3")))
		}},
		"the loser of a split brain": {3, func(t *testing.T, c *harness.Cluster, serve serving) {
			recoverInHaste(t, c, func(loser *cluster.Node) {
				resume(t, loser)
				serve(loser)
			})
			check.Contains(t, check.Must(yieldN3(t, c)), "has stopped redeeming in gifts")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, history.nodes, nil)
				code := openShop(t, c)[1]
				c.WaitEqual(t)
				history.run(t, c, func(apart *cluster.Node) { check.NoError(t, redeem(t, apart, code, "order-1")) })

				n := c.Node("n2")
				check.ErrorIs(t, redeem(t, n, code, "order-2"), fsm.ErrRedemptionsLost)

				// The steps of the manual.
				resume(t, n)
				check.NoError(t, redeem(t, n, code, "order-1"))
				check.ErrorIs(t, redeem(t, n, code, "order-2"), fsm.ErrCodeRedeemed)
			})
		})
	}
}

// The shared revocation and the lost redemption travel in different pages of the report.
func TestP11_EveryPageOfAReportCounts(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		code := openShop(t, c)[1]
		leaked, _ := harness.MustTakeOf(t, c.Node("n1"), "gifts", 1)
		revocation := &pb.ChangeCode{Action: pb.ChangeCode_REVOKE, Keyspace: "gifts", Code: leaked[0]}
		_, outcome := c.Node("n1").ChangeCode(harness.Patient(t), revocation, nil)
		check.NoError(t, outcome.Err)

		old := serveFromAnOldCopy(t, c, func(apart *cluster.Node) { check.NoError(t, redeem(t, apart, code, "order-1")) })
		rejoinAsUsual(t, c, old)

		check.ErrorIs(t, redeem(t, c.Node("n2"), code, "order-2"), fsm.ErrRedemptionsLost)
	})
}

func resume(t *testing.T, n *cluster.Node) {
	t.Helper()
	_, err := n.UpdateKeyspace(harness.Patient(t), &pb.UpdateKeyspace{Keyspace: "gifts", AcceptLostRedemptions: true}, nil)
	check.NoError(t, err)
}

// The follower's state shows keys as leased that are free again: a buffer that the leader has released, and the keys
// of a job. The job has retried its request, so a report would include the job's keys, and burn them.
func TestP14_AnOrdinaryRejoinCostsNothing(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"damaged", "intact", "removed", "an old copy", "forced"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				c.WaitLeader()
				n := c.TransferTo(t, "n1")
				code := openShop(t, c)[1]
				job := cluster.TakeRequest{Keyspace: "orders", Count: 100, Idempotency: harness.Idem("nightly")}
				check.Must(n.TakeKeys(harness.Patient(t), job))
				taken := check.Must(n.TakeKeys(harness.Patient(t), job))
				c.WaitEqual(t)
				c.Stop("n3")
				cfg := c.Config("n3")

				switch how {
				case "damaged":
					check.NoError(t, os.Remove(filepath.Join(cfg.DataDir, "raft", "vote.db")))
				case "removed":
					c.Remove(t, "n3")
				case "an old copy":
					cfg = onDir(c, "n3", copyOfDir(t, cfg.DataDir))
					c.Restart("n3")
					time.Sleep(5 * time.Second)
					c.Stop("n3")
					c.Net.Up("n3")
					c.RunWith(cfg)
					c.WaitFatal(t, "n3", "old copy")
					c.Stop("n3")
				}

				check.NoError(t, n.ReturnKeys(harness.Patient(t), "", taken.Receipt, harness.List(taken), nil).Err)
				c.TransferTo(t, "n2")
				if how == "forced" {
					check.Must(cluster.ForceRejoin(cfg))
					c.Net.Up("n3")
					check.Must(cluster.Rejoin(harness.Patient(t), cfg))
				} else {
					rejoinAsUsual(t, c, cfg)
				}

				check.Equal(t, statsOf(t, n, "orders").Burned, 0)
				check.Equal(t, len(check.Must(n.Machine().ForeignKeys())), 0)
				check.NoError(t, redeem(t, n, code, "order-1"))
			})
		})
	}
}
