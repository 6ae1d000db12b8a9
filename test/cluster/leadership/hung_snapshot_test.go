package leadership

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The follower restores a snapshot but cannot truncate its log, so for raft the installation has failed.
func TestAFollowerGetsASnapshotWhileItsLogHangs(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			harness.ShortLog(cfg)
			cfg.Heartbeat, cfg.Election = 6*time.Second, 6*time.Second // a candidate would wait for its disk
		})
		leader := c.Node(c.WaitLeader())
		release := disks[c.Followers(leader.ID())[0]].Hang()
		for range 40 {
			harness.MustCreate(t, leader, harness.LinkTo("http://example.com/"))
		}
		time.Sleep(12 * time.Second)
		release()
		time.Sleep(15 * time.Second)
		c.WaitEqual(t)
	})
}
