package datadir

import (
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/repair"
	"github.com/kgs-cluster/kgs/internal/numtext"
	"github.com/kgs-cluster/kgs/store"
)

// Damage is a file of the state that a node cannot read, although it runs.
type Damage struct {
	Cause error
	// RewriteFailed means that a restart has not repaired it. Cause then says why.
	RewriteFailed bool
}

// Damage returns the damage of the open state, or nil.
func (d *Dir) Damage() *Damage {
	cause := d.DB.Damage()
	if cause == nil {
		d.rewriteErr.Store(nil) // a restore or a snapshot may have replaced that state
		return nil
	}

	if err := load(&d.rewriteErr); err != nil {
		return &Damage{Cause: err, RewriteFailed: true}
	}
	return &Damage{Cause: d.Pinned.Explain(cause)}
}

// RewriteDamagedState writes the state anew from its rows, if one of its files could not be read. A
// starting node calls it before Open. It needs no other member and burns no key, so it is the one
// repair that suits a cluster of any size.
//
// After a failure the node starts with the files that it has, because most requests may still work.
func (d *Dir) RewriteDamagedState() error {
	if _, err := repair.Finish(d.cfg.Files, d.cfg.Path); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}

	options := d.stateOptions(d.cfg.Files)
	if !store.HasDamage(options) {
		return nil
	}

	d.cfg.Log.Info("a file of the state could not be read, so all files are written again; a large state takes minutes")
	began := time.Now()
	if err := d.Pinned.Explain(d.rewrite(options)); err != nil {
		d.rewriteErr.Store(&err)
		d.cfg.Log.Error("cannot write the files of the state again, so they stay as they are", "reason", err)
		return nil
	}

	// Pebble takes damage in its manifest for the end, so the state may have gone back to an earlier
	// entry. Only Open finds out whether the log has the rest.
	d.cfg.Log.Info("the files of the state were written again", "took", time.Since(began).Round(time.Millisecond))
	return nil
}

func (d *Dir) rewrite(options store.Options) error {
	options.RowsOnly = true
	options.OnFatal = func(error) {} // the call that fails reports it
	db, err := store.Open(options)
	if err != nil {
		return err
	}

	if err := d.rewriteFiles(db); err != nil {
		_ = db.Close() // it would report its damage again
		return err
	}
	return db.Close()
}

// RewriteState repairs the open state for a plan with RewritesState.
func (d *Dir) RewriteState() error { return d.Pinned.Explain(d.rewriteFiles(d.DB)) }

func (d *Dir) rewriteFiles(db *store.DB) error {
	stats, err := db.Stats()
	if err != nil {
		return err
	}

	size := int64(stats.DiskBytes)
	if err := d.Disk.RoomFor(size); err != nil {
		return fmt.Errorf("%w, and another %s to write the state again", err, numtext.Bytes(size))
	}
	return db.Rewrite()
}
