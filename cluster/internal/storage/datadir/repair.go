package datadir

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/repair"
	"github.com/kgs-cluster/kgs/store"
)

func (d *Dir) repairDir() repair.Dir {
	return repair.Dir{Path: d.Pinned.Path(d.cfg.Path), DB: d.DB, Machine: d.Machine}
}

// ReplaceLostNote lets the only member of a cluster start without its snapshot note.
func (d *Dir) ReplaceLostNote() error {
	replaced, err := repair.Renote(d.cfg.Node, d.DB, d.Machine, d.Logs, d.Snapshots)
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

// PlanRepair closes the log, and works out a new one from the state and from what is left. It
// changes no file.
func (d *Dir) PlanRepair() (*repair.Plan, error) {
	if end := d.endLogs; end != nil {
		d.endLogs = nil
		if err := end(); err != nil {
			return nil, err
		}
	}

	options := d.stateOptions(d.cfg.Files)
	plan, err := d.examine(options)
	if !errors.Is(err, store.ErrCorrupt) {
		return plan, err
	}

	d.Machine = nil // the damage may lie outside the rows
	options.RowsOnly = true
	if plan, err = d.examine(options); err == nil {
		plan.RewritesState = true
	}
	if !errors.Is(err, store.ErrCorrupt) {
		return plan, err
	}

	d.Machine = nil // an empty state in memory stands in for the damaged one
	if plan, err = d.examine(d.stateOptions(vfs.NewMem())); err != nil {
		return nil, fmt.Errorf("%s is damaged, and without it, %w", d.Path("state"), err)
	}

	plan.ReplacesState = true
	return plan, nil
}

// examine plans a repair. Unless a machine is open, it opens the state with these options.
func (d *Dir) examine(options store.Options) (*repair.Plan, error) {
	if d.Machine == nil {
		if d.DB != nil {
			_ = d.DB.Close() // it would report its damage again
		}
		if err := d.openMachine(options); err != nil {
			return nil, err
		}
	}

	if !options.RowsOnly {
		if err := d.DB.CheckFiles(); err != nil {
			return nil, err
		}
	}
	return repair.Examine(d.repairDir())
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
func (d *Dir) RestoreName(name *identity.Name) (err error) {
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
