package storage

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The leader truncates its log while a snapshot is in transit, so the receiver needs another snapshot. kgs keeps
// the entries that follow the snapshot, from the moment it prepares the snapshot until the receiver has caught up.
//
// A lagging node receives a snapshot over a slow link while clients write. When it has arrived, raft has
// taken newer snapshots and compacted its log far beyond its end.
func TestANodeThatLagsNeedsOneSnapshot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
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
		leader := c.WaitLeader()
		lagging := c.Followers(leader)[0]
		c.Isolate(lagging)
		written := 0
		write := func() {
			t.Helper()
			written++
			alias := fmt.Sprintf("link-%d", written)
			harness.MustCreate(t, c.Node(leader), harness.AliasTo(alias, "http://example.com/"))
			<-time.After(30 * time.Millisecond)
		}
		for range 10 {
			write()
		}
		before := streams[lagging].received.Load()
		c.Heal()
		c.Net.Delay(leader, lagging, 100*time.Millisecond)
		for range 100 {
			write()
		}
		if n := streams[lagging].received.Load() - before; n != 1 {
			t.Errorf("%d snapshots were sent to %s; want n = 1", n, lagging)
		}
		c.Net.Delay(leader, lagging, 0)
		c.CheckWrites(t)
	})
}

// Sending the entries retained during a long snapshot takes long, too. They are retained until the node has
// them, even if clients continue to write.
func TestANodeThatLagsCatchesUp(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		streams := map[string]*streamCounter{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			counter := &streamCounter{FS: slowSnapshots{disks[cfg.NodeID].FS}}
			disks[cfg.NodeID].FS, streams[cfg.NodeID] = counter, counter
			cfg.SnapshotInterval = 200 * time.Millisecond
			cfg.SnapshotThreshold = 80
			cfg.TrailingLogs = 80
		})
		leader := c.WaitLeader()
		lagging := c.Followers(leader)[0]
		written := 0
		write := func(url string) {
			t.Helper()
			written++
			harness.MustCreate(t, c.Node(leader), harness.AliasTo(fmt.Sprintf("link-%d", written), url))
		}
		c.Isolate(lagging)
		for range 600 {
			write(harness.LongURL(8000)) // 5 MB in total: raft allows 90 s for them
		}
		before := streams[lagging].received.Load()
		c.Heal()
		// The snapshot takes 25 s, and the entries of that time take many round trips.
		c.Net.Delay(leader, lagging, 250*time.Millisecond)
		c.Net.Delay(lagging, leader, 250*time.Millisecond)
		for range 2800 {
			write("http://example.com/")
			<-time.After(20 * time.Millisecond)
		}
		if n := streams[lagging].received.Load() - before; n != 1 {
			t.Errorf("%d snapshots were sent to %s; want n = 1", n, lagging)
		}
		if lag := c.Node(leader).Machine().Applied() - c.Node(lagging).Machine().Applied(); lag > 160 {
			t.Errorf("the node lags by %d entries, want at most 160", lag)
		}
	})
}

// A node that is hardly faster than the writes passes several compactions before it reaches the end of the log.
func TestP16_ANodeThatGainsSlowlyNeedsOneSnapshot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const linkBytes, linksPerSecond = 1000, 50

		disks := harness.MemDisks{}
		streams := map[string]*streamCounter{}
		c := harness.Start(t, 3, func(cfg *cluster.Config) {
			disks.Tune(cfg)
			streams[cfg.NodeID] = &streamCounter{FS: disks[cfg.NodeID].FS}
			disks[cfg.NodeID].FS = streams[cfg.NodeID]
			cfg.Heartbeat = 5 * time.Second
			cfg.Election = cfg.Heartbeat
			cfg.SnapshotInterval = 5 * time.Second
			cfg.SnapshotThreshold = 200
			cfg.TrailingLogs = 200
		})
		leader := c.WaitLeader()
		lagging := c.Followers(leader)[0]
		writeFor := func(seconds int) {
			for range seconds * linksPerSecond {
				harness.MustCreate(t, c.Node(leader), harness.LinkTo(harness.LongURL(linkBytes)))
				time.Sleep(time.Second / linksPerSecond)
			}
		}

		c.Isolate(lagging)
		writeFor(20)
		c.Heal()
		c.Net.Limit(leader, lagging, 2*linkBytes*linksPerSecond)
		writeFor(60)

		check.Equal(t, streams[lagging].received.Load(), 1)
		c.WaitEqual(t)
	})
}

// slowSnapshots is a file system that writes snapshots at 200 KB/s.
type slowSnapshots struct{ vfs.FS }

func (f slowSnapshots) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err == nil && strings.HasSuffix(name, ".data") {
		file = slowFile{file}
	}
	return file, err
}

type slowFile struct{ vfs.File }

func (f slowFile) Write(p []byte) (int, error) {
	<-time.After(time.Duration(len(p)) * 5 * time.Microsecond)
	return f.File.Write(p)
}
