package membership

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// rollBackMajority returns a cluster in which n1 and n2 run on old copies. n3 is stopped, and has
// the only copy of the returned link and of the issued keys.
func rollBackMajority(t *testing.T, issued *harness.Keyring) (c *harness.Cluster, link string) {
	c = harness.Start(t, 3, nil)
	c.CheckWrites(t)
	rollBackMajorityAfter(t, c, func(node *cluster.Node) {
		link = harness.MustCreate(t, node, harness.LinkTo("http://example.com/"))
		issued.Add("before the rollback", harness.List(harness.MustTake(t, node, 1000))...)
	})
	return c, link
}

// rollBackMajorityAfter lets a cluster serve. Then it stops n3, and runs n1 and n2 on earlier copies,
// whose paths it returns.
func rollBackMajorityAfter(t *testing.T, c *harness.Cluster, serve func(*cluster.Node)) (copies map[string]string) {
	time.Sleep(2 * time.Second)
	stopAll(c)
	copies = map[string]string{}
	for _, id := range majority {
		copies[id] = copyOfDir(t, c.Dir(id))
	}

	serve(runSide(c, []string{"n1", "n2", "n3"}))
	time.Sleep(3 * time.Second)
	stopAll(c)

	for _, id := range majority {
		c.RunWith(onDir(c, id, copies[id]))
	}
	return copies
}

func TestRejoinKeepsTheOnlyGoodCopy(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"requested", "damaged", "removed", "before an election"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c, link := rollBackMajority(t, harness.NewKeyring(t))
				cfg := c.Config("n3")
				if how != "before an election" {
					c.WaitReady(t)
				}

				switch how {
				case "damaged":
					check.NoError(t, os.Remove(filepath.Join(cfg.DataDir, "raft", "vote.db")))
				case "removed":
					c.Remove(t, "n3")
				default:
					_, err := cluster.RequestRejoin(cfg)
					check.NoError(t, err)
				}
				_, err := cluster.Rejoin(harness.Patient(t), cfg)
				check.ErrorIs(t, err, cluster.ErrRefused, "n1 was rolled back")

				// The way out that the message names.
				stopAll(c)
				recoverWith(t, cfg, cluster.Floors{Auto: true}, false)
				check.Equal(t, cluster.RejoinRequested(cfg), false)
				c.Run("n3")
				c.CheckLinks(t, map[string]string{link: "http://example.com/"})
			})
		})
	}
}

func TestAForcedRejoinBurnsTheKeysThatTheRollbackHasLost(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		issued := harness.NewKeyring(t)
		c, _ := rollBackMajority(t, issued)

		_, err := cluster.ForceRejoin(c.Config("n3"))
		check.NoError(t, err)
		joining, err := cluster.Rejoin(harness.Patient(t), c.Config("n3"))
		check.NoError(t, err)
		c.RunWith(joining)
		c.WaitRole(t, "n3", harness.Voter)

		issued.Add("after the rollback", harness.List(harness.MustTake(t, c.Node("n1"), 4000))...)
	})
}
