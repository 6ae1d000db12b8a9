package harness

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
)

// MemDisk is a disk in memory, which has no delays. It survives restarts of the node, and writes to
// its raft log can be blocked.
type MemDisk struct {
	FS  vfs.FS
	Log *raft.InmemStore

	slow        atomic.Int64
	slowBallots atomic.Int64

	mu   sync.Mutex
	free chan struct{} // closed while writes to the log are not blocked
}

// Files implements cluster.Disk.
func (d *MemDisk) Files() vfs.FS { return d.FS }

// OpenLog implements cluster.Disk.
func (d *MemDisk) OpenLog(string) (cluster.Log, error) { return &memLog{d.Log, d}, nil }

// Hang blocks all writes to the log, like an fsync that does not return, until release is called.
func (d *MemDisk) Hang() (release func()) {
	free := make(chan struct{})
	d.mu.Lock()
	defer d.mu.Unlock()
	d.free = free
	return func() { close(free) }
}

// Slow makes each write to the log take this long.
func (d *MemDisk) Slow(each time.Duration) { d.slow.Store(int64(each)) }

// SlowBallots makes each write of a term or a vote take this much longer than other writes.
func (d *MemDisk) SlowBallots(extra time.Duration) { d.slowBallots.Store(int64(extra)) }

func (d *MemDisk) wait() {
	time.Sleep(time.Duration(d.slow.Load()))
	d.mu.Lock()
	free := d.free
	d.mu.Unlock()
	<-free
}

func newMemDisk() *MemDisk {
	d := &MemDisk{FS: vfs.NewMem(), Log: raft.NewInmemStore(), free: make(chan struct{})}
	close(d.free)
	return d
}

// MemDisks assigns each node a disk in memory.
type MemDisks map[string]*MemDisk

// Tune gives a node its disk. Pass it to New or Start.
func (m MemDisks) Tune(cfg *cluster.Config) {
	if m[cfg.NodeID] == nil {
		m[cfg.NodeID] = newMemDisk()
	}
	cfg.Disk = m[cfg.NodeID]
}

// unequalWrites is how long the disks of Unequal take for a write. An election takes six writes in a row, which
// must fit into Heartbeat.
var unequalWrites = map[string]time.Duration{
	"n1": 12 * time.Millisecond,
	"n3": time.Millisecond,
	"n4": 5 * time.Millisecond,
}

// Unequal is Tune with disks of different speeds. With equal ones, all nodes learn of a new term or member at the
// same virtual instant, which hides races. n1, which leads first, has the slowest disk.
func (m MemDisks) Unequal(cfg *cluster.Config) {
	m.Tune(cfg)
	m[cfg.NodeID].Slow(unequalWrites[cfg.NodeID])
}

type memLog struct {
	*raft.InmemStore
	disk *MemDisk
}

func (l *memLog) StoreLogs(entries []*raft.Log) error {
	l.disk.wait()
	return l.InmemStore.StoreLogs(entries)
}

func (l *memLog) SetUint64(key []byte, value uint64) error { // raft stores terms and votes here
	if stored, _ := l.GetUint64(key); stored == value && value != 0 {
		return nil // like the product's log
	}
	if string(key) != "Committed" {
		time.Sleep(time.Duration(l.disk.slowBallots.Load()))
	}
	l.disk.wait()
	return l.InmemStore.SetUint64(key, value)
}

func (l *memLog) Close() error { return nil }
