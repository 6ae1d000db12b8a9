package cluster

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/snapshots"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
)

// dataDir is the data directory of a node: its identity, its state, raft's log, and its
// snapshots. A running node has one, and so have the tools for a node that does not run (Stopped,
// Rejoin).
type dataDir struct {
	path   string
	node   string // id of the node
	cache  int64  // see Config.CacheBytes
	files  vfs.FS
	device Disk            // opens raft's log
	ctx    context.Context // ends when the directory is about to be closed
	log    hclog.Logger
	fatal  func(error) // called once, when the node cannot continue

	id      *identity
	disk    *disk.Guard
	db      *store.DB
	machine *fsm.Machine
	logs    raft.LogStore
	stable  raft.StableStore
	endLogs func() error
	snaps   *snapshots.Store

	running atomic.Pointer[raft.Raft] // set once raft runs
	stalled atomic.Pointer[error]     // why raft's log accepts no writes
	fault   atomic.Pointer[error]     // why the node cannot continue
}

// configure sets where the directory is. It opens nothing.
func (d *dataDir) configure(ctx context.Context, cfg Config) {
	d.path, d.node, d.files, d.device, d.ctx, d.log, d.fatal = cfg.DataDir, cfg.NodeID, cfg.Disk.Files(), cfg.Disk, ctx, cfg.Logger, cfg.Fatal
	d.cache = cfg.CacheBytes
}

// lock locks the directory, reads or creates its identity, and checks that the disk has space.
func (d *dataDir) lock() (err error) {
	if d.id, err = openIdentity(d.files, d.path, d.node); err != nil {
		return err
	}
	return d.guardDisk()
}

func (d *dataDir) guardDisk() (err error) {
	d.disk, err = disk.NewGuard(d.ctx, d.files, d.path, d.node, d.log)
	return err
}

// openState opens the state, raft's log and the snapshots. If a crash prevented the restore of
// the newest snapshot, it restores it.
func (d *dataDir) openState() (err error) {
	if err := removeSpools(d.files, d.path); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	d.db, err = store.Open(store.Options{Dir: filepath.Join(d.path, "state"), FS: d.files, CacheBytes: d.cache, OnFatal: d.fail, AwaitRoom: d.disk.Await})
	if err != nil {
		return fmt.Errorf("state: %w", err)
	}
	if d.machine, err = fsm.New(d.db); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	log, err := d.openLog()
	if err != nil {
		return fmt.Errorf("log: %w", err)
	}
	d.logs, d.stable, d.endLogs = raftlog.Guard(log, raftlog.Config{
		OnStall: func(err error) {
			d.stalled.Store(&err)
			d.log.Error("this node cannot lead", "reason", err)
		},
		OnRecover: func() {
			d.stalled.Store(nil)
			d.log.Warn("the log's disk takes writes again")
		},
		OnDead:   d.fail,
		RaftRuns: func() bool { return d.running.Load() != nil },
		Leads: func() bool {
			r := d.running.Load()
			return r != nil && r.State() == raft.Leader
		},
		Disk: d.disk,
	})
	if d.snaps, err = snapshots.New(d.files, filepath.Join(d.path, "snapshots"), d.db); err != nil {
		return fmt.Errorf("snapshots: %w", err)
	}
	d.snaps.Room = d.disk.RoomFor
	if err := d.snaps.Recover(d.machine); err != nil {
		return err
	}
	// The cache serves entries to followers without the disk.
	if d.logs, err = raft.NewLogCache(128, d.logs); err != nil {
		return err
	}
	return d.checkLog()
}

// walVersion is the version of the command set that introduced the write-ahead log (raftlog.Move).
const walVersion = 4

// openLog opens raft's log. It converts the log to the newest format only once the cluster uses
// walVersion, because until then an admin may still downgrade.
func (d *dataDir) openLog() (Log, error) {
	dir := d.logDir()
	if mover, ok := d.device.(logMover); ok && d.machine.Version() >= walVersion {
		if err := mover.MoveLog(dir, d.disk.RoomFor); errors.Is(err, ErrLogCorrupt) {
			return nil, err
		} else if err != nil {
			d.log.Warn("the log keeps its old format until the next start", "reason", err)
		}
	}
	return d.device.OpenLog(dir)
}

// checkLog refuses a state whose log is gone, or ends before the state does: the log contained votes
// and entries that this node has promised to keep. A state received from another node may be ahead of the log.
func (d *dataDir) checkLog() error {
	known, err := d.hasLog()
	if err != nil {
		return fmt.Errorf("log: %w", err)
	}
	if !known && d.machine.Applied() > 0 {
		return fmt.Errorf("the state is at log index %d but the raft log is gone: remove this node from the cluster, empty its data directory and join it again", d.machine.Applied())
	}
	end, err := d.logEnd()
	if err != nil || end >= d.machine.Applied() {
		return err
	}
	received, err := d.snaps.ReceivedUpTo()
	if err == nil && received < d.machine.Applied() {
		err = fmt.Errorf("%w: it ends at index %d, and the state is at %d", ErrLogCorrupt, end, d.machine.Applied())
	}
	return err
}

// fail records why the node cannot continue, and reports it to the process once. A flush that was
// given up on a full disk because the node closes is not reported.
func (d *dataDir) fail(err error) {
	noRoom := disk.IsFull(err)
	if noRoom {
		err = fmt.Errorf("%w: %w", ErrDiskFull, err)
	}
	if d.fault.CompareAndSwap(nil, &err) && !(noRoom && d.ctx.Err() != nil) {
		d.fatal(err)
	}
}

// closeFiles closes everything that was opened.
func (d *dataDir) closeFiles() error {
	var err error
	if d.db != nil {
		if d.fault.Load() == nil {
			err = d.db.Flush() // a quick restart: nothing to replay
		}
		if err = errors.Join(err, d.db.Close()); disk.IsFull(err) {
			d.log.Warn("the disk is full: the next start repeats what could not be flushed", "reason", err)
			err = nil
		}
	}
	if d.endLogs != nil {
		err = errors.Join(err, d.endLogs())
	}
	if d.id != nil && !errors.Is(err, raftlog.ErrStalled) { // a late write would damage the log while the next process uses it
		err = errors.Join(err, d.id.close())
	}
	return err
}
