package leadership

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A shutdown must end in time no matter what is in progress. Here these are requests, frequent snapshots, and
// streams to followers that have fallen behind.
func TestShutdownsUnderLoad(t *testing.T) {
	t.Parallel()
	const limit = 5 * time.Second // shorter than the timeouts of supervisors
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			harness.ShortLog(cfg)
			cfg.SnapshotInterval = 5 * time.Millisecond
		})
		l := harness.NewLoad(t, c)
		for _, id := range c.Up() {
			l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
				<-time.After(5 * time.Millisecond)
				return harness.Create(ctx, n, harness.LinkTo("http://example.com/"), nil).Err == nil
			})
		}
		for i := range 45 {
			l.Progress(5)
			victim := c.WaitLeader()
			if i%3 == 0 {
				victim = c.Followers(victim)[0]
			}
			start := time.Now()
			c.Stop(victim)
			if took := time.Since(start); took > limit {
				t.Errorf("round %d: %s stopped after %s", i, victim, took)
			}
			l.Progress(20) // the stopped node falls behind
			c.Restart(victim)
		}
		l.End()
		c.WaitEqual(t)
	})
}
