package leadership

import (
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// writeSteadily creates 800 links a second, which is more than 64 in a round trip of 150 ms.
func writeSteadily(t *testing.T, n *cluster.Node, d time.Duration) {
	var all sync.WaitGroup
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / 800) {
		all.Go(func() {
			if err := write(t, n); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

// A follower that lags gets 64 entries per round trip, so a distant one never catches up. kgs fills appends up to 2
// MiB.
//
// n3 is as far from the others as the manual allows.
func TestADistantMemberCatchesUpUnderLoad(t *testing.T) {
	const far = 150 * time.Millisecond

	pause := func(t *testing.T, c *harness.Cluster, disks harness.MemDisks) {
		release := disks["n3"].Hang()
		writeSteadily(t, c.Node("n1"), time.Second)
		release()
	}
	// As in a rolling upgrade, the next leader has the missed entries only in its log.
	restart := func(t *testing.T, c *harness.Cluster, _ harness.MemDisks) {
		c.Stop("n3")
		writeSteadily(t, c.Node("n1"), 2*time.Second)
		c.TransferTo(t, "n2")
		c.Restart("n3")
	}

	for name, row := range map[string]struct {
		near    time.Duration // the round trip between n1 and n2
		absence func(*testing.T, *harness.Cluster, harness.MemDisks)
	}{
		"a pause":                       {absence: pause},
		"a restart":                     {absence: restart},
		"a restart, and rounds overlap": {near: 20 * time.Millisecond, absence: restart},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				check.Allow(t, 2*time.Minute)
				c, disks := startApart(t, row.near, 500*time.Microsecond)
				if c.WaitLeader() != "n1" {
					c.TransferTo(t, "n1")
				}
				for _, id := range c.Followers("n3") {
					c.Net.Delay(id, "n3", far/2)
					c.Net.Delay("n3", id, far/2)
				}
				time.Sleep(5 * time.Second) // the leader measures the distance

				row.absence(t, c, disks)
				leader := c.Node(c.WaitLeader())
				writeSteadily(t, leader, 3*time.Second)

				lag := leader.Machine().Applied() - c.Node("n3").Machine().Applied()
				if lag > 250 {
					t.Errorf("n3 is %d entries behind, want at most the 250 of two round trips", lag)
				}
				if !harness.IsReady(c.Node("n3")) {
					t.Errorf("n3 is not ready: %+v", c.Node("n3").Ready())
				}
			})
		})
	}
}
