package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// In these histories, n1 is a deposed leader whose log is longer than all others, but was never
// committed. Each runs with the snapshots of this release, and with those of older ones.

// staleEntries outnumber all entries that the others write afterwards.
const staleEntries = 60

func staleAlias(i int) string { return fmt.Sprint("stale-", i) }

// staleCluster has three voters. n1 is down with its stale entries, and n3 leads.
type staleCluster struct {
	*harness.Cluster
	t      *testing.T
	disks  harness.MemDisks
	leader *cluster.Node
}

func withStaleLog(t *testing.T, test func(*testing.T, *staleCluster)) {
	t.Parallel()
	for name, isOlder := range map[string]bool{"this release": false, "older snapshots": true} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) { test(t, newStaleCluster(t, isOlder)) })
		})
	}
}

func newStaleCluster(t *testing.T, isOlder bool) *staleCluster {
	c := &staleCluster{t: t, disks: harness.MemDisks{}}
	c.Cluster = harness.Start(t, 3, func(cfg *cluster.Config) {
		c.disks.Tune(cfg)
		harness.RareHeartbeats(cfg)
		harness.ManualSnapshots(cfg)
		if isOlder {
			cfg.SendSnapshotsLikeOlderReleases()
		}
	})
	n1 := c.TransferTo(t, "n1")

	// Only a leader with distant followers has many entries in flight.
	c.Net.Delay("n1", "n2", 40*time.Millisecond)
	c.Net.Delay("n1", "n3", 40*time.Millisecond)
	time.Sleep(10 * time.Second)
	harness.MustCreateMany(t, n1, 20)
	time.Sleep(time.Second)
	check.Await(t, "a snapshot in the term of n1", c.Node("n3").Snapshot)

	c.Split([]string{"n1"}, []string{"n2", "n3", "n4"})
	for i := range staleEntries {
		go harness.Create(harness.Within(t, time.Second), n1, harness.AliasTo(staleAlias(i), "http://example.com/"), nil)
		time.Sleep(10 * time.Millisecond)
	}
	c.WaitLeaderOther("n1")
	c.Kill("n1")

	c.leader = c.TransferTo(t, "n3")
	return c
}

func (c *staleCluster) writeAndSnapshot(n *cluster.Node) {
	harness.MustCreateMany(c.t, n, 3)
	check.Await(c.t, "a snapshot of "+n.ID(), n.Snapshot)
}

// replaceN2 adds the voter n4, so that the cluster can spare n2, and then starts n2 on a new data directory.
func (c *staleCluster) replaceN2() *cluster.Node {
	throughLeader := func(cfg *cluster.Config) { cfg.Join = []string{harness.Addr("n3")} }
	c.RunJoining("n4", throughLeader)
	c.WaitRole(c.t, "n4", harness.Voter)

	check.Await(c.t, "the removal of n2", func() error { return c.leader.Remove(harness.Patient(c.t), "n2", false) })
	c.Wipe("n2")
	delete(c.disks, "n2")

	// The delay gives the test time to cut the link between two messages.
	c.Net.Delay("n3", "n2", 20*time.Millisecond)
	return c.RunJoining("n2", throughLeader)
}

// checkLooksLonger fails unless the stale log ends after the state of the node.
func (c *staleCluster) checkLooksLonger(than *cluster.Node) {
	c.t.Helper()
	check.Greater(c.t, check.Must(c.disks["n1"].Log.LastIndex()), than.Machine().Applied())
}

// The member list of n1 still has n2 as one of three voters, and the last snapshot metadata of n3 is from its
// term.
func TestP1_ANewDiskDoesNotElectADeposedLeader(t *testing.T) {
	withStaleLog(t, func(t *testing.T, c *staleCluster) {
		n2 := c.replaceN2()
		check.AwaitTrue(t, "n2 has the snapshot", func() bool { return n2.Machine().Applied() > 0 })
		c.Split([]string{"n2"}, []string{"n3", "n4"})
		c.checkLooksLonger(n2)

		c.Net.HealBoth("n1", "n2")
		c.Restart("n1")
		c.CheckNeverLeads(t, "n1")
	})
}

// The state that n1 receives has the new data directory of n2, which is empty and would vote for anybody.
func TestP1_ADeposedLeaderDoesNotCampaignAfterASnapshot(t *testing.T) {
	withStaleLog(t, func(t *testing.T, c *staleCluster) {
		c.writeAndSnapshot(c.leader)
		c.replaceN2()
		check.AwaitTrue(t, "n2 is admitted", func() bool { return !check.Must(c.leader.Machine().Node("n2")).Removed })
		c.Split([]string{"n2"}, []string{"n3", "n4"})

		c.Net.HealBoth("n1", "n3")
		n1 := c.Restart("n1")
		replayed := n1.Machine().Applied()
		check.AwaitTrue(t, "n1 has the snapshot", func() bool { return n1.Machine().Applied() > replayed })
		c.Net.CutBoth("n1", "n3")
		c.checkLooksLonger(n1)

		c.Net.HealBoth("n1", "n2")
		c.CheckNeverLeads(t, "n1")
		check.Equal(t, n1.LogEntries(), 0)
	})
}

// n1 gets the state of n3, and then meets n2, which has later snapshot metadata and an earlier state.
func TestP8_AStartAppliesNoEntryOfADeposedLeader(t *testing.T) {
	withStaleLog(t, func(t *testing.T, c *staleCluster) {
		c.writeAndSnapshot(c.leader)
		c.writeAndSnapshot(c.Node("n2"))
		time.Sleep(3 * time.Second)

		// n2 stores a write, but does not hear that it is committed.
		c.Net.Delay("n3", "n2", 20*time.Millisecond)
		harness.MustCreate(t, c.leader, harness.AliasTo("last", "http://example.com/last"))
		c.Net.CutBoth("n2", "n3")

		// n1 stays idle for long enough to note its commit index.
		c.Net.HealBoth("n1", "n3")
		n1 := c.Restart("n1")
		committed := c.leader.Machine().Applied()
		check.AwaitTrue(t, "n1 has the state of n3", func() bool { return n1.Machine().Applied() == committed })
		c.Kill("n3")
		time.Sleep(3 * time.Second)

		c.Net.HealBoth("n1", "n2")
		check.AwaitTrue(t, "n1 follows n2", func() bool { return n1.Machine().Applied() != committed })
		c.Kill("n1")
		n1 = c.Restart("n1")

		c.CheckLinks(t, map[string]string{"last": "http://example.com/last"})
		for i := range staleEntries {
			_, _, err := n1.Link(harness.Patient(t), cluster.Local, staleAlias(i))
			check.ErrorIs(t, err, fsm.ErrLinkNotFound)
		}
		c.WaitEqual(t)
	})
}

func TestASnapshotSaysWhatItCarries(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, harness.ManualSnapshots)
		c.TransferTo(t, "n2")
		c.Stop("n1")
		harness.MustCreateMany(t, c.Node("n2"), 3)
		check.Await(t, "a snapshot", c.Node("n3").Snapshot)

		// The term, the members and the state all change after the snapshot metadata of n3.
		leader := c.TransferTo(t, "n3")
		c.RunJoining("n4", nil)
		c.WaitRole(t, "n4", harness.Voter)
		harness.MustCreateMany(t, leader, 3)

		n1 := c.Restart("n1")
		c.WaitEqual(t)
		received := check.Must(n1.NewestSnapshot())
		check.Equal(t, received.Index, leader.Machine().Applied())
		check.Equal(t, received.Term, leader.Term())
		check.Equal(t, len(received.Configuration.Servers), 4)
		c.CheckWrites(t)
	})
}
