package cluster_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/test/plaintext"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// An older command set does not record deletions, so a node cannot know what it has yet to erase.
func TestP17_NothingCountsAsErasedBeforeTheUpgrade(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, func(cfg *cluster.Config) { cfg.KnowCommands(cmdset.Erasure - 1) })
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("https://example.com/secret"))
		check.NoError(t, harness.Delete(harness.Patient(t), c.Node("n1"), key).Err)

		check.Equal(t, c.Status(t).Nodes[0].Report.ErasedUntil, time.Time{})
	})
}

// An upgraded node skips its first erasure if no link has changed. That must not cover the time by which a clock is ahead.
func TestP17_AWrongClockAtTheUpgradeHidesNoLaterDeletion(t *testing.T) {
	const day = 24 * time.Hour

	for name, aheadAtUpgrade := range map[string]time.Duration{"the replicated clock": 0, "the node's clock too": 365 * day} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var ahead atomic.Int64
				now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
				isUpgraded := false

				// The older release runs with a clock that is a year ahead.
				ahead.Store(int64(365 * day))
				c := harness.Start(t, 1, func(cfg *cluster.Config) {
					harness.RareHeartbeats(cfg)
					cfg.Now = now
					if !isUpgraded {
						cfg.KnowCommands(cmdset.Erasure - 1)
					}
				})
				key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("https://example.com/secret"))
				c.Stop("n1")

				isUpgraded = true
				ahead.Store(int64(aheadAtUpgrade))
				c.Run("n1")
				c.WaitNewestCommands(t)
				time.Sleep(15 * time.Second)

				// An admin corrects the clocks, and then deletes the link.
				ahead.Store(0)
				time.Sleep(15 * time.Second)
				check.Must(c.Node("n1").SetClock(harness.Patient(t), now(), ""))
				check.NoError(t, harness.Delete(harness.Patient(t), c.Node("n1"), key).Err)

				for range 10 {
					ahead.Add(int64(day))
					time.Sleep(15 * time.Second)
				}
				check.DeepEqual(t, check.Must(plaintext.Read(vfs.Default, c.Dir("n1"))).Holding("secret"), nil)
			})
		})
	}
}

func TestP17_AChangeByAWrongClockDoesNotCountAsErased(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var ahead atomic.Int64
		c := harness.Start(t, 1, func(cfg *cluster.Config) {
			cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		})
		c.WaitNewestCommands(t)

		ahead.Store(int64(1000 * time.Hour))
		time.Sleep(15 * time.Second)
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("https://example.com/secret"))
		ahead.Store(0)
		time.Sleep(15 * time.Second)

		check.NoError(t, harness.Delete(harness.Patient(t), c.Node("n1"), key).Err)
		check.False(t, c.Status(t).Nodes[0].Report.ErasedUntil.After(time.Now()), "the node claims to have erased the future")
	})
}
