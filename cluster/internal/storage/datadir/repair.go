package datadir

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/dustin/go-humanize"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/repair"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
	"github.com/kgs-cluster/kgs/store"
)

func (d *Dir) repairDir() repair.Dir {
	return repair.Dir{Path: d.Pinned.Path(d.cfg.Path), DB: d.DB, Machine: d.Machine}
}

// ReplaceLostMetadata lets the only member of a cluster start without its snapshot metadata.
func (d *Dir) ReplaceLostMetadata() error {
	replaced, err := repair.ReplaceMetadata(d.cfg.Node, d.DB, d.Machine, d.Logs, d.Snapshots)
	if replaced && err == nil {
		d.cfg.Log.Warn("a file in the folder snapshots was missing, and was written again; nothing is lost")
	}
	return err
}

// CanRepair reports whether the directory has a state, on a disk whose log package repair can
// replace.
func (d *Dir) CanRepair() bool {
	_, err := d.cfg.Files.Stat(d.Path("state", "CURRENT-STATE"))
	return d.onOSDisk() && err == nil
}

// LockNameless is Lock for a directory whose identity cannot be read.
func (d *Dir) LockNameless() (err error) {
	if err := d.pin(); err != nil {
		return err
	}
	if d.nameless, err = identity.Lock(d.cfg.Files, d.cfg.Path); err != nil {
		return err
	}
	return d.GuardDisk()
}

func (d *Dir) unlockNameless() (err error) {
	if d.nameless != nil {
		err, d.nameless = d.nameless.Close(), nil
	}
	return err
}

// RequireLog returns an error if raft's log is missing. Open would create one in a directory
// without an identity.
func (d *Dir) RequireLog() error {
	exists, err := raftlog.Exists(d.logDir())
	if err == nil && !exists {
		err = fmt.Errorf("%w: %s is missing or empty", raftlog.ErrCorrupt, d.logDir())
	}
	return err
}

// checkPosition refuses a state that has gone back so far that the log cannot continue it. Its files
// then stay as they are. Otherwise the log has all rows of the tables that Pebble deletes.
func (d *Dir) checkPosition(at store.Applied) error {
	// The metadata of earlier snapshots says nothing then, because a received snapshot can take the state
	// back.
	if snapshots.AwaitsRestore(d.cfg.Files, d.Path("snapshots")) {
		return nil
	}

	_, flushed, err := snapshots.Salvage(d.cfg.Files, d.Path("snapshots"))
	if err != nil || at.Index >= flushed {
		return err
	}

	remains, err := raftlog.Salvage(d.logDir(), func(e *raft.Log) bool { return e.Index == at.Index+1 })
	if err != nil || len(remains.Entries) > 0 {
		return err
	}
	return fmt.Errorf("%w: it is at index %d, but was flushed at %d%s", store.ErrCorrupt, at.Index, flushed, raftlog.Advice)
}

// PlanRepair closes the log, and works out a new one from the state and from what is left. It
// changes no file. Of the ways to treat a damaged state, it takes the first that is possible.
func (d *Dir) PlanRepair() (*repair.Plan, error) {
	if end := d.endLogs; end != nil {
		d.endLogs = nil
		if err := end(); err != nil {
			return nil, err
		}
	}

	plan, err := d.planWithIntactState()
	if errors.Is(err, store.ErrCorrupt) {
		plan, err = d.planWithIntactRows()
	}
	if !errors.Is(err, store.ErrCorrupt) {
		return plan, err
	}

	plan, err = d.planWithoutState()
	if errors.Is(err, repair.ErrStateLost) {
		if plan, keepErr := d.planWithDamagedRows(); keepErr == nil {
			return plan, nil
		}
		d.closeState()
	}
	return plan, err
}

func (d *Dir) planWithIntactState() (*repair.Plan, error) {
	if d.Machine == nil {
		if err := d.reopenState(d.stateOptions(d.cfg.Files)); err != nil {
			return nil, err
		}
	}
	if err := repair.ReadState(d.DB); err != nil {
		return nil, err
	}
	return repair.Examine(d.repairDir())
}

// planWithIntactRows is for damage outside the rows, as in a bloom filter.
func (d *Dir) planWithIntactRows() (*repair.Plan, error) {
	if err := d.reopenRows(); err != nil {
		return nil, err
	}
	if err := repair.ReadRows(d.DB); err != nil {
		return nil, err
	}

	plan, err := repair.Examine(d.repairDir())
	if err != nil {
		return nil, err
	}
	plan.RewritesState = true
	return plan, nil
}

// planWithoutState lets an empty state in memory stand in for the damaged one.
func (d *Dir) planWithoutState() (*repair.Plan, error) {
	if err := d.reopenState(d.stateOptions(vfs.NewMem())); err != nil {
		return nil, err
	}

	plan, err := repair.Examine(d.repairDir())
	if err != nil {
		return nil, fmt.Errorf("%s is damaged, and without it, %w", d.Path("state"), err)
	}
	plan.ReplacesState = true
	return plan, nil
}

// planWithDamagedRows keeps a state that nothing can repair, so that its other rows can be exported.
// Each step that may read the damage stops the store, so the next one opens it again.
func (d *Dir) planWithDamagedRows() (*repair.Plan, error) {
	if err := d.reopenRows(); err != nil {
		return nil, err
	}
	plan, err := repair.Examine(d.repairDir())
	if err != nil {
		return nil, err
	}
	if err := plan.DropEntriesThatReadDamage(d.Machine); err != nil {
		return nil, err
	}

	if plan.Unreadable, err = d.DB.UnreadableTables(); err != nil {
		return nil, err
	}
	if len(plan.Unreadable) == 0 {
		return nil, errors.New("the damage is in no table")
	}
	return plan, d.reopenRows()
}

// reopenRows opens the state so that only a read of damaged rows stops it.
func (d *Dir) reopenRows() error {
	options := d.stateOptions(d.cfg.Files)
	options.RowsOnly = true
	return d.reopenState(options)
}

func (d *Dir) reopenState(options store.Options) error {
	d.closeState()
	return d.openMachine(options)
}

func (d *Dir) closeState() {
	if d.DB != nil {
		_ = d.DB.Close() // it would report its damage again
	}
	d.DB = nil
	d.Machine = nil
}

// RewriteState repairs the open state for a plan with RewritesState.
func (d *Dir) RewriteState() error {
	stats, err := d.DB.Stats()
	if err != nil {
		return d.Pinned.Explain(err)
	}

	size := int64(stats.DiskBytes)
	if err := d.Disk.RoomFor(size); err != nil {
		return fmt.Errorf("%w, and another %s to write the state again", err, humanize.Bytes(uint64(size)))
	}
	return d.Pinned.Explain(d.DB.Rewrite())
}

// Repair writes the log of a plan to the disk, and returns the folder with the files that it
// has replaced.
func (d *Dir) Repair(plan *repair.Plan) (aside string, err error) {
	if aside, err = plan.Install(d.repairDir()); err != nil {
		return "", d.Pinned.Explain(err)
	}
	return d.Path(aside), nil
}

// RestoreName writes a lost identity again. If the directory has a wrong one, it sets that aside.
// Unless fence is nil, the directory never has the name without that fence, even after a crash.
func (d *Dir) RestoreName(name *identity.Name, fence *identity.Refusal) (err error) {
	if fence != nil {
		if err := identity.WriteFence(d.cfg.Files, d.cfg.Path, *name, fence); err != nil {
			return err
		}
	}

	if _, err := repair.SetAside(d.cfg.Files, d.cfg.Path, identity.NameFile, identity.NameFile+".damaged"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := identity.WriteName(d.cfg.Files, d.cfg.Path, *name); err != nil {
		return err
	}
	if d.ID != nil { // meanwhile the lock of the state keeps others out
		err, d.ID = d.ID.Close(), nil
	}
	if err := errors.Join(err, d.unlockNameless()); err != nil {
		return err
	}

	d.ID, err = identity.Open(d.cfg.Files, d.cfg.Path, name.Node)
	return err
}
