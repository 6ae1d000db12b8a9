package membership

import (
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// withForgetfulN1 starts five voters, of which n1 is down. Its snapshot has the first three, as a
// release up to 0.11.0 may have left it.
func withForgetfulN1(t *testing.T, test func(*testing.T, *harness.Cluster)) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			harness.ManualSnapshots(cfg)
		})
		c.TransferTo(t, "n3")
		growToFiveVoters(t, c)
		c.CheckWrites(t)
		check.Await(t, "a snapshot", c.Node("n1").Snapshot)
		c.Stop("n1")

		path := c.Snapshots(t, "n1")[0]
		var note struct {
			raft.SnapshotMeta
			Applied uint64
		}
		check.NoError(t, json.Unmarshal(check.Must(os.ReadFile(path)), &note))
		note.Configuration.Servers = note.Configuration.Servers[:3]
		note.ConfigurationIndex = 1
		check.NoError(t, os.WriteFile(path, check.Must(json.Marshal(note)), 0o600))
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
