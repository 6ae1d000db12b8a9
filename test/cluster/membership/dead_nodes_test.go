package membership

import (
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A member that is unreachable for a minute is removed. One that returns earlier stays. The last three voters
// stay even if they are dead.
func TestDeadNodesAreRemoved(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		registry, disks := prometheus.NewRegistry(), harness.MemDisks{}
		c := harness.Start(t, 4, func(cfg *cluster.Config) {
			harness.RareHeartbeats(cfg)
			disks.Tune(cfg)
			cfg.RemoveDeadAfter = time.Minute
			if cfg.NodeID == "n1" {
				cfg.Registry = registry
			}
		})
		c.WaitRegistered(t)
		c.RunJoining("n5", func(cfg *cluster.Config) { cfg.NonVoter = true })
		c.WaitRole(t, "n5", harness.Nonvoter)
		c.TransferTo(t, "n1")

		c.Kill("n4")
		c.Kill("n5")
		<-time.After(50 * time.Second)
		c.Restart("n5")
		<-time.After(5 * time.Second)
		if role, err := c.Role(t, "n4"); role == harness.Absent {
			t.Fatalf("n4 was removed too early, %v", err)
		}
		<-time.After(15 * time.Second)
		for id, want := range map[string]string{"n4": harness.Absent, "n5": harness.Nonvoter} {
			if role, err := c.Role(t, id); role != want {
				t.Errorf("n4 has been dead for 70 s and n5 has returned: %s is %s, %v; want %s",
					id, role, err, want)
			}
		}
		c.Restart("n4")
		c.WaitFatal(t, "n4", "removed")
		c.Kill("n4")

		c.Kill("n5")
		c.Kill("n3")
		<-time.After(30 * time.Second)
		if role, err := c.Role(t, "n5"); role != harness.Nonvoter {
			t.Errorf("the time before n5 returned was counted: it is %s, %v; want %q",
				role, err, harness.Nonvoter)
		}
		<-time.After(3 * time.Minute)
		for id, want := range map[string]string{"n3": harness.Voter, "n5": harness.Absent} {
			if role, err := c.Role(t, id); role != want {
				t.Errorf("n3, one of three voters, and the non-voter are dead: %s is %s, %v; want %s",
					id, role, err, want)
			}
		}
		if n := counted(t, registry, "kgs_dead_nodes_removed_total"); n != 2 {
			t.Errorf("%v removals were counted, want 2", n)
		}
		c.Restart("n3")
		c.CheckWrites(t)
	})
}

// counted returns the value of a counter.
func counted(t *testing.T, registry *prometheus.Registry, name string) float64 {
	t.Helper()
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() == name {
			return family.Metric[0].GetCounter().GetValue()
		}
	}
	t.Fatalf("no metric %s", name)
	return 0
}
