package harness

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// SizedDisk is a node's disk with DiskSize bytes, of which the test sets the free ones.
type SizedDisk struct {
	vfs.FS
	free    atomic.Uint64
	Failing atomic.Bool // every write of the log fails immediately
}

// Files implements cluster.Disk.
func (d *SizedDisk) Files() vfs.FS { return d }

// GetDiskUsage implements vfs.FS.
func (d *SizedDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: d.free.Load(), TotalBytes: DiskSize}, nil
}

// OpenLog implements cluster.Disk.
func (d *SizedDisk) OpenLog(dir string) (cluster.Log, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	log, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(dir, "raft.db"), NoSync: true})
	return sizedLog{log, d}, err
}

// The size of a SizedDisk, and amounts of free space on it.
const (
	DiskSize           = 64 << 20
	DiskRoomy          = DiskSize / 2
	DiskFull           = DiskSize/4 - 1 // a node needs a quarter of the disk
	DiskCompletelyFull = 2 << 20
)

type sizedLog struct {
	*raftboltdb.BoltStore
	disk *SizedDisk
}

func (l sizedLog) StoreLogs(entries []*raft.Log) error {
	if l.disk.Failing.Load() {
		return syscall.EIO
	}
	return l.BoltStore.StoreLogs(entries)
}

// SizedDisks holds the disks of all nodes.
type SizedDisks struct {
	mu   sync.Mutex
	byID map[string]*SizedDisk
}

// Of returns a node's disk. A new one has the free space DiskRoomy.
func (d *SizedDisks) Of(id string) *SizedDisk {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.byID == nil {
		d.byID = map[string]*SizedDisk{}
	}
	if d.byID[id] == nil {
		d.byID[id] = &SizedDisk{FS: vfs.Default}
		d.byID[id].free.Store(DiskRoomy)
	}
	return d.byID[id]
}

// Fill sets the free space on the nodes' disks.
func (d *SizedDisks) Fill(free uint64, ids ...string) {
	for _, id := range ids {
		d.Of(id).free.Store(free)
	}
}

// StartOnSizedDisks starts a cluster of n nodes and returns their disks.
func StartOnSizedDisks(t *testing.T, n int, heartbeat time.Duration) (*Cluster, *SizedDisks) {
	d := &SizedDisks{}
	return Start(t, n, func(c *cluster.Config) {
		c.Disk = d.Of(c.NodeID)
		c.Heartbeat = heartbeat
		c.Election = heartbeat
	}), d
}

// WaitDiskFull waits until the node reports that its disk is full, or that it is not.
func WaitDiskFull(t *testing.T, n *cluster.Node, want bool) {
	t.Helper()
	check.AwaitTrue(t, "the disk check of "+n.ID(), func() bool {
		for _, check := range n.Ready() {
			if check.Name == "disk" {
				return check.OK != want && (check.OK || strings.Contains(check.Detail, "bytes free, needs"))
			}
		}
		return false
	})
}
