package storage

import (
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The leader compacts entries that are still on their way to a distant follower, so raft sends it a snapshot.
// Later entries must not overtake that snapshot.
func TestADistantFollowerNeverGoesBack(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.SnapshotInterval = 100 * time.Millisecond
			cfg.SnapshotThreshold = 5
			cfg.TrailingLogs = 5
			if cfg.NodeID != "n1" {
				cfg.SnapshotInterval = time.Hour
			}
		})
		leader, far := "n1", "n2"
		if c.WaitLeader() != leader {
			c.TransferTo(t, leader)
		}
		c.Net.Delay(leader, far, 50*time.Millisecond)
		c.Net.Delay(far, leader, 50*time.Millisecond)
		time.Sleep(5 * time.Second) // the leader measures the distance
		var applied uint64
		for burst := range 6 {
			for ms := range 1500 {
				if ms < 300 && ms%10 == 0 {
					harness.MustCreate(t, c.Node(leader), harness.AliasTo(fmt.Sprintf("link-%d-%d", burst, ms), "http://example.com/"))
				}
				time.Sleep(time.Millisecond)
				now := c.Node(far).Machine().Applied()
				if now < applied {
					t.Fatalf("the state went back from index %d to %d", applied, now)
				}
				applied = now
			}
		}
		c.WaitEqual(t)
	})
}
