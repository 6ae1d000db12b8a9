package storage

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A deposed leader has log entries that no other node has. Its successor has already compacted its log up to
// one of these indexes, so it sends a snapshot that ends before or at the last of those entries. Raft keeps
// the old entries, finds that log and snapshot differ, and sends the snapshot again and again (raft#697).
func TestADeposedLeaderNeedsOneSnapshot(t *testing.T) {
	t.Parallel()
	for _, beyond := range []uint64{0, 2} {
		for _, restart := range []bool{false, true} {
			t.Run(fmt.Sprintf("%d entries beyond the snapshot, restart %v", beyond, restart), func(t *testing.T) {
				for tries, snapshots := 0, int64(0); snapshots == 0 && !t.Failed(); tries++ {
					if tries == 100 {
						t.Fatal("no try needed a snapshot, so the test proves nothing")
					}
					check.Bubble(t, func(t *testing.T) { snapshots = deposedLeader(t, beyond, restart) })
				}
			})
		}
	}
}

// deposedLeader returns the number of snapshots that the deposed leader received.
func deposedLeader(t *testing.T, beyond uint64, restart bool) int64 {
	disks := harness.MemDisks{}
	streams := map[string]*streamCounter{}
	c := harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		counter := &streamCounter{FS: disks[cfg.NodeID].FS}
		disks[cfg.NodeID].FS, streams[cfg.NodeID] = counter, counter
		cfg.SnapshotInterval = 20 * time.Millisecond
		cfg.SnapshotThreshold = 1
		cfg.TrailingLogs = 1
	})
	<-time.After(time.Second) // the leader's first lease is committed
	old := c.WaitLeader()
	c.Kill(old)
	next := c.WaitLeaderOther(old)
	<-time.After(5 * time.Second)
	end, _ := disks[next].Log.LastIndex()
	extendLog(t, disks[old].Log, end+beyond)
	before := streams[old].received.Load()
	c.Restart(old)
	<-time.After(5 * time.Second)
	if restart {
		c.Kill(old)
		c.Restart(old)
		<-time.After(5 * time.Second)
	}
	// None is needed if the successor prepared an append with all its entries before it compacted them.
	n := streams[old].received.Load() - before
	if n > 1 {
		t.Errorf("%d snapshots were sent to %s; want n <= 1", n, old)
	}
	c.CheckWrites(t)
	return n
}

// extendLog adds entries of the log's last term up to an index, as a leader without followers would. A real one
// writes too few of them.
func extendLog(t *testing.T, log *raft.InmemStore, to uint64) {
	var last raft.Log
	index, _ := log.LastIndex()
	err := log.GetLog(index, &last)
	for ; err == nil && index < to; index++ {
		err = log.StoreLog(&raft.Log{Index: index + 1, Term: last.Term, Type: raft.LogNoop})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// As above, but only the deposed leader has taken a snapshot, and its successor only has to send the entries
// after it. Raft no longer finds the snapshot's last entry in the log. It would request older entries and
// finally a snapshot, which the successor does not have.
func TestADeposedLeaderGoesOnFromItsOwnSnapshot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			cfg.SnapshotInterval = 20 * time.Millisecond
			cfg.SnapshotThreshold = 1 << 30
			cfg.TrailingLogs = 1
			if cfg.NodeID == "n1" {
				cfg.SnapshotThreshold = 1
			}
		})
		<-time.After(time.Second)
		c.TransferTo(t, "n1")
		<-time.After(time.Second)
		c.Isolate("n1")
		for i := range 3 {
			go harness.Create(harness.Within(t, time.Second), c.Node("n1"), harness.AliasTo(fmt.Sprintf("never-%d", i), "http://example.com/"), nil)
			<-time.After(time.Millisecond)
		}
		c.WaitLeaderOther("n1")
		<-time.After(5 * time.Second)
		c.Heal()
		<-time.After(5 * time.Second)
		c.CheckWrites(t)
	})
}

// streamCounter counts the snapshots received from other nodes.
type streamCounter struct {
	vfs.FS
	received atomic.Int64
}

func (c *streamCounter) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if strings.HasSuffix(name, ".data") {
		c.received.Add(1)
	}
	return c.FS.Create(name, category)
}
