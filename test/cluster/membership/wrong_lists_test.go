package membership

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func startFiveVoters(t *testing.T) *harness.Cluster {
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		harness.RareHeartbeats(cfg)
		harness.ManualSnapshots(cfg)
	})
	c.TransferTo(t, "n3")
	growToFiveVoters(t, c)
	c.CheckWrites(t)
	return c
}

// forgetTheGrowth stops a node, and gives its snapshot the first three voters, as a release up to 0.11.0 may
// have left it.
func forgetTheGrowth(t *testing.T, c *harness.Cluster, id string) {
	check.Await(t, "a snapshot", c.Node(id).Snapshot)
	c.Stop(id)

	path := slices.Max(c.Snapshots(t, id))
	var note struct {
		raft.SnapshotMeta
		Applied uint64
	}
	check.NoError(t, json.Unmarshal(check.Must(os.ReadFile(path)), &note))

	note.Configuration.Servers = note.Configuration.Servers[:3]
	note.ConfigurationIndex = 1
	check.NoError(t, os.WriteFile(path, check.Must(json.Marshal(note)), 0o600))
}

// withForgetfulN1 starts five voters, of which n1 is down and has forgotten two.
func withForgetfulN1(t *testing.T, test func(*testing.T, *harness.Cluster)) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startFiveVoters(t)
		forgetTheGrowth(t, c, "n1")
		test(t, c)
	})
}

func countMembers(t *testing.T, n *cluster.Node) int {
	t.Helper()
	return len(check.Must(n.Status(harness.Patient(t))).Nodes)
}

func TestAFollowerWithAnOldMemberListGetsTheRightOne(t *testing.T) {
	withForgetfulN1(t, func(t *testing.T, c *harness.Cluster) {
		c.Isolate("n1")
		n1 := c.Restart("n1")
		check.Equal(t, countMembers(t, n1), 3)

		c.Heal()
		check.AwaitTrue(t, "n1 knows five members", func() bool { return countMembers(t, n1) == 5 })
		c.CheckWrites(t)
		checkTwoOfFiveElectNobody(t, c)
	})
}

// The comparison waits for the silent n3, and a change of the members must not overtake it.
func TestALeaderWithAnOldMemberListChangesNoMember(t *testing.T) {
	withForgetfulN1(t, func(t *testing.T, c *harness.Cluster) {
		c.Kill("n4")
		c.Kill("n5")
		c.Isolate("n3")
		c.Net.CutBoth("n1", "n3")
		n1 := c.Restart("n1")
		check.AwaitTrue(t, "n1 leads", func() bool { return c.Leader() == "n1" })

		check.Error(t, n1.Remove(harness.Patient(t), "n3", true))
		check.Equal(t, countMembers(t, c.Node("n2")), 5)
	})
}

func TestALeaderWithAnOldMemberListStops(t *testing.T) {
	withForgetfulN1(t, func(t *testing.T, c *harness.Cluster) {
		for _, id := range []string{"n4", "n5", "n3"} {
			c.Kill(id)
		}
		c.Restart("n1")
		c.WaitFatal(t, "n1", "leads with the member list of log entry 1, but n2 has that of entry")
		check.Equal(t, countMembers(t, c.Node("n2")), 5)

		// Its process may take long to exit.
		time.Sleep(5 * time.Second)
		c.CheckNeverLeads(t, "n1")

		// The advice is to start it again.
		c.Kill("n1")
		c.Restart("n3")
		c.Restart("n4")
		c.WaitLeaderOther("n1")
		n1 := c.Restart("n1")
		check.AwaitTrue(t, "n1 knows five members", func() bool { return countMembers(t, n1) == 5 })
		c.CheckWrites(t)
	})
}

// n2 lags so far that it needs a snapshot, which would replace its list before the leader has asked for it.
func TestASnapshotWithAnOldMemberListIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := startFiveVoters(t)
		c.Stop("n2")

		// n1 catches up by a snapshot, so its log begins after the end of that of n2.
		c.Stop("n1")
		harness.MustCreateMany(t, c.Node("n3"), 5)
		check.Await(t, "a snapshot", c.Node("n3").Snapshot)
		c.Restart("n1")
		c.WaitReady(t)
		c.CheckWrites(t)
		forgetTheGrowth(t, c, "n1")

		c.Split([]string{"n1", "n2"}, []string{"n3", "n4", "n5"})
		n1 := c.Restart("n1")
		n2 := c.Restart("n2")
		check.Error(t, harness.Create(harness.Patient(t), n1, harness.LinkTo("http://example.com/"), nil).Err)
		check.Equal(t, countMembers(t, n2), 5)
	})
}

// n1 and n2 agree on the wrong list, and n3 is down.
func TestALeaderAsksTheNodesThatItsListLacks(t *testing.T) {
	withForgetfulN1(t, func(t *testing.T, c *harness.Cluster) {
		forgetTheGrowth(t, c, "n2")
		c.Kill("n3")
		c.Split([]string{"n1", "n2"}, []string{"n4", "n5"})
		c.Restart("n1")
		c.Restart("n2")
		check.AwaitTrue(t, "n1 or n2 leads", func() bool { return c.Leader() == "n1" || c.Leader() == "n2" })
		leader := c.Leader()

		c.Heal()
		c.WaitFatal(t, leader, "leads with the member list of log entry 1")
		check.NoError(t, c.Fatal("n4"), c.Fatal("n5"))
	})
}
