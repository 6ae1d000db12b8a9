package storage

import (
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A node is unhealthy from a failed write to its log until the next one succeeds. In these tests the cluster
// is idle, and the node lacks no entry that the leader would send again.

// A follower's appends fail, and it catches up by a snapshot. In an idle cluster, no later append shows whether its
// log works again. So the leader sends it a barrier entry.
func TestP13_ANodeThatHasCaughtUpBySnapshotShowsWhetherItsLogWorks(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disk := startWithFlakyN3(t)
		n1, n3 := c.Node("n1"), c.Node("n3")

		disk.appendsFail.Store(true)
		for range 3 {
			harness.MustCreateMany(t, n1, 1)
		}
		time.Sleep(10 * time.Second) // the leader refills its buffer
		check.NoError(t, n1.Snapshot())
		c.WaitEqual(t)

		// The snapshot proves nothing about the log.
		time.Sleep(time.Minute)
		check.False(t, harness.IsReady(n3), "n3 is ready while its log fails")

		disk.appendsFail.Store(false)
		check.AwaitTrue(t, "n3 is ready", func() bool { return harness.IsReady(n3) })
	})
}

func TestP13_ANodeRecoversFromAFailedCompaction(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c, disk := startWithFlakyN3(t)
		n3 := c.Node("n3")

		disk.deletesFail.Store(true)
		check.Error(t, n3.Snapshot(), "compaction failed")
		check.False(t, harness.IsReady(n3), "n3 is ready after a failed write")

		disk.deletesFail.Store(false)
		check.AwaitTrue(t, "n3 is ready", func() bool { return harness.IsReady(n3) })
	})
}

// startWithFlakyN3 returns an idle cluster that n1 leads, and the disk of n3.
func startWithFlakyN3(t *testing.T) (*harness.Cluster, *flakyDisk) {
	disks, flaky := harness.MemDisks{}, &flakyDisk{}
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		harness.RareHeartbeats(cfg)
		harness.ManualSnapshots(cfg)
		if cfg.NodeID == "n3" {
			flaky.MemDisk = disks["n3"]
			cfg.Disk = flaky
		}
	})

	c.TransferTo(t, "n1")
	time.Sleep(time.Minute)
	return c, flaky
}

// flakyDisk has a log whose writes fail while it is told so.
type flakyDisk struct {
	*harness.MemDisk
	appendsFail atomic.Bool
	deletesFail atomic.Bool
}

func (d *flakyDisk) OpenLog(dir string) (cluster.Log, error) {
	log, err := d.MemDisk.OpenLog(dir)
	return flakyLog{log, d}, err
}

type flakyLog struct {
	cluster.Log
	disk *flakyDisk
}

func (l flakyLog) StoreLogs(entries []*raft.Log) error {
	if l.disk.appendsFail.Load() {
		return syscall.EIO
	}
	return l.Log.StoreLogs(entries)
}

func (l flakyLog) DeleteRange(from, to uint64) error {
	if l.disk.deletesFail.Load() {
		return syscall.EIO
	}
	return l.Log.DeleteRange(from, to)
}
