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
	"github.com/kgs-cluster/kgs/cluster/internal/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/pinned"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/repair"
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

	pinned  *pinned.Dir // nil unless the default disk is in use; see pin
	id      *identity.File
	disk    *disk.Guard
	db      *store.DB
	machine *fsm.Machine
	logs    raft.LogStore
	stable  raft.StableStore
	endLogs func() error
	format  int // of the log, on the default disk
	snaps   *snapshots.Store

	voteName []byte // what raft stores as a vote for this node; set before running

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
	if err := d.pin(); err != nil {
		return err
	}
	if d.id, err = identity.Open(d.files, d.path, d.node); err != nil {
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
	if _, err := repair.Finish(d.files, d.path); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if err := d.findLog(); err != nil {
		return fmt.Errorf("log: %w", err)
	}
	if err := removeSpools(d.files, d.path); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}
	if err := d.openMachine(); err != nil {
		return err
	}
	if err := d.openLog(); err != nil {
		return fmt.Errorf("log: %w", err)
	}
	if d.snaps, err = snapshots.New(d.files, filepath.Join(d.path, "snapshots"), d.db); err != nil {
		return fmt.Errorf("snapshots: %w", err)
	}
	d.snaps.Room = d.disk.RoomFor
	if err := d.snaps.Recover(d.machine); err != nil {
		return err
	}
	return d.checkLog()
}

func (d *dataDir) openMachine() (err error) {
	d.db, err = store.Open(store.Options{Dir: filepath.Join(d.path, "state"), FS: d.files, CacheBytes: d.cache, OnFatal: d.fail, AwaitRoom: d.disk.Await})
	if err != nil {
		return fmt.Errorf("state: %w", err)
	}
	if d.machine, err = fsm.New(d.db); err != nil {
		return fmt.Errorf("state: %w", err)
	}
	return nil
}

// fail records why the node cannot continue, and reports it to the process once. A flush that was
// given up on a full disk because the node closes is not reported.
func (d *dataDir) fail(err error) {
	err = d.pinned.Explain(err)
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
		err = errors.Join(err, d.id.Close())
	}
	if !errors.Is(err, raftlog.ErrStalled) {
		err = errors.Join(err, d.pinned.Close())
	}
	return err
}
