package storage

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// sizedFiles is a file system whose free space the test sets.
type sizedFiles struct {
	vfs.FS
	free atomic.Uint64
}

func (f *sizedFiles) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: f.free.Load(), TotalBytes: harness.DiskSize}, nil
}

// sendsItsState returns a cluster whose leader has started to send its state to a voter that was down: its
// first or second follower. Receiving the state takes 24 s, or fails because the disk is full.
func sendsItsState(t *testing.T, follower int, full bool) (c *harness.Cluster, files map[string]*sizedFiles, leader, lagging, other string) {
	disks, streams := harness.MemDisks{}, map[string]*streamCounter{}
	files = map[string]*sizedFiles{}
	c = harness.Start(t, 3, func(cfg *cluster.Config) {
		disks.Tune(cfg)
		disk := &sizedFiles{FS: slowSnapshots{disks[cfg.NodeID].FS}}
		disk.free.Store(harness.DiskRoomy)
		counter := &streamCounter{FS: disk}
		disks[cfg.NodeID].FS = counter
		streams[cfg.NodeID] = counter
		files[cfg.NodeID] = disk
		cfg.SnapshotInterval = 200 * time.Millisecond
		cfg.SnapshotThreshold = 200
		cfg.TrailingLogs = 200
	})
	leader = c.WaitLeader()
	lagging, other = c.Followers(leader)[follower], c.Followers(leader)[1-follower]
	c.Isolate(lagging)
	for i := range 600 {
		harness.MustCreate(t, c.Node(leader), harness.AliasTo(fmt.Sprintf("link-%d", i), harness.LongURL(8000)))
	}
	<-time.After(time.Second) // long enough to take a snapshot and compact the log
	if full {
		files[lagging].free.Store(harness.DiskFull)
		<-time.After(time.Second)
	}
	before := streams[lagging].received.Load()
	c.Heal()
	if !full {
		check.AwaitTrue(t, "a snapshot in transit", func() bool { return streams[lagging].received.Load() > before })
	}
	<-time.After(3 * time.Second)
	return c, files, leader, lagging, other
}

// The leader becomes silent, but its connections stay open. The other two nodes are a majority.
func TestP9_ALeaderFallsSilentWhileItSendsItsState(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c, _, leader, lagging, _ := sendsItsState(t, 0, false)
		c.Isolate(leader)
		next := c.WaitLeaderOther(leader)
		if next == lagging {
			t.Errorf("%s leads without having the state", lagging)
		}
		c.Heal()
		c.WaitEqual(t)
	})
}

// A node that is receiving the state still hears from its leader, whether or not it has enough disk space.
func TestP9_ANodeThatIsSentTheStateFollows(t *testing.T) {
	for _, full := range []bool{false, true} {
		t.Run(fmt.Sprint("full=", full), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, _, leader, _, other := sendsItsState(t, 0, full)
				c.Kill(other)
				for range 150 {
					<-time.After(100 * time.Millisecond)
					if now := c.Leader(); now != leader {
						t.Fatalf("%s had a majority, but now %q leads", leader, now)
					}
				}
			})
		})
	}
}

// A leader with a full disk transfers leadership to the voter that can lead, not to the one
// that is receiving its state.
func TestP9_AFullLeaderMakesWayWhileItSendsItsState(t *testing.T) {
	for follower := range 2 {
		t.Run(fmt.Sprint("follower=", follower), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c, files, leader, _, other := sendsItsState(t, follower, false)
				files[leader].free.Store(harness.DiskFull)
				<-time.After(10 * time.Second)
				if now := c.Leader(); now != other || c.Fatal(leader) != nil {
					t.Errorf("%q leads, not %s; %s: %v", now, other, leader, c.Fatal(leader))
				}
				harness.MustCreate(t, c.Node(other), harness.LinkTo("http://example.com/"))
			})
		})
	}
}
