package storage

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Raft checks every ten to twenty seconds of a process's life whether a snapshot is due. If a node's
// processes never live that long, it would never take one, and its log would grow without bound.
func TestTheLogIsBoundedAcrossShortLives(t *testing.T) {
	t.Parallel()
	const restarts, entries, due, kept = 60, 25, 300, 100
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 1, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.SnapshotThreshold, cfg.TrailingLogs = due, kept
		})
		for i := range restarts {
			for range entries {
				harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
			}
			<-time.After(time.Second)
			if i%2 == 0 {
				c.Kill("n1")
			} else {
				c.Stop("n1")
			}
			c.Restart("n1")
			c.WaitLeader()
		}
		first, err1 := disks["n1"].Log.FirstIndex()
		last, err2 := disks["n1"].Log.LastIndex()
		if last < restarts*entries || last-first > due+kept+2*entries || err1 != nil || err2 != nil {
			t.Errorf("the log has entries %d to %d (%v, %v)", first, last, err1, err2)
		}
	})
}
