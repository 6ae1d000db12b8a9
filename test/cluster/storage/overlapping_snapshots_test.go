package storage

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// slowNote is a file system that delays the next note of a snapshot, and notices when a snapshot arrives.
type slowNote struct {
	vfs.FS
	delay   *atomic.Int64
	arrived *atomic.Bool
}

func (f slowNote) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.Contains(name, "/arriving-") {
		f.arrived.Store(true)
	}
	return f.FS.Create(name, category)
}

func (f slowNote) Rename(from, to string) error {
	if strings.Contains(to, "/snapshots/") && strings.HasSuffix(to, ".json") {
		time.Sleep(time.Duration(f.delay.Swap(0)))
	}
	return f.FS.Rename(from, to)
}

// A node can receive a newer snapshot while it takes one of its own. If its own finishes last, raft forgets the
// newer snapshot. kgs never lets the two overlap.
//
// A voter receives the leader's snapshot while it writes an older one of its own. The next leader's snapshot lies
// between the two, so the voter would refuse it, and must catch up from the log.
func TestP8_AnOwnSnapshotDoesNotUndoAReceivedOne(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks, delay, arrived := harness.MemDisks{}, new(atomic.Int64), new(atomic.Bool)
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			disks[cfg.NodeID].FS = slowNote{disks[cfg.NodeID].FS, delay, arrived}
			cfg.SnapshotThreshold, cfg.TrailingLogs = 1<<30, 1
		})
		c.WaitRegistered(t)
		c.WaitEqual(t)
		leader := c.WaitLeader()
		voter, next := c.Followers(leader)[0], c.Followers(leader)[1]
		c.Net.CutBoth(leader, voter)
		for _, id := range []string{next, leader} {
			for range 10 {
				harness.MustCreate(t, c.Node(id), harness.LinkTo("http://example.com/"))
			}
			time.Sleep(time.Second) // so that no entry follows the snapshot
			check.Await(t, "a snapshot", c.Node(id).Snapshot)
		}

		delay.Store(int64(3 * time.Second))
		own := make(chan error, 1)
		go func() { own <- c.Node(voter).Snapshot() }()
		check.AwaitTrue(t, "the voter's note", func() bool { return delay.Load() == 0 })
		c.Heal()
		time.Sleep(2 * time.Second)
		if !arrived.Load() {
			t.Fatal("the leader's snapshot has not arrived")
		}
		c.Net.CutBoth(leader, voter) // or the leader would repeat its snapshot
		if err := <-own; err != nil {
			t.Fatal(err)
		}

		c.TransferTo(t, next)
		harness.MustCreate(t, c.Node(next), harness.LinkTo("http://example.com/"))
		c.WaitEqual(t)
	})
}
