package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// This file deals with damage in Pebble's table files (sstables). There are two kinds:
//
//   - Damage in a file's bloom filter or range deletions can make a lookup, a compaction or a Checkpoint fail. But
//     a scan still finds every row, so Rewrite can repair the file without losing data.
//   - Damage in the rows cannot be repaired. Nor can damage in the file's index, properties or footer, because a
//     scan needs these parts too.

// Damage reports whether a file of the current state is known to be damaged. It returns the error from reading
// that file, or nil. The store remembers the error across restarts, until the state is replaced or RecheckDamage
// finds the files intact. As long as Damage returns an error, Checkpoint fails.
func (db *DB) Damage() error {
	if s := db.current.Load(); s != nil {
		return s.damage.Err()
	}
	return nil
}

// RecheckDamage checks whether damage that was recorded before Open still exists. It reads all files of the
// state, and logs the result. If the files are intact, for example after a loose cable was replaced, Damage
// no longer reports the old error.
//
// RecheckDamage does nothing if no damage was recorded before Open, or after KeepDamage. Reads and writes go
// on while it runs. It returns early if ctx ends.
func (db *DB) RecheckDamage(ctx context.Context) {
	s, err := db.acquire()
	if err != nil {
		return
	}
	defer s.unref()

	damage := s.damage.earlier.Err()
	if damage == nil || errors.Is(s.damage.Err(), ErrDamagedRows) {
		return
	}

	log := db.opts.Logger
	log.Infof("store: checking all files, because one could not be read %v", damage)
	err = s.checkTables(ctx)
	if err == nil {
		err = s.damage.forgetEarlier()
	}

	switch {
	case ctx.Err() != nil:
	case err != nil:
		log.Errorf("store: the check of all files has failed, and `kgs status` names the repair: %v", withoutCarrier{err})
	case s.damage.Err() == nil:
		log.Infof("store: all files are intact")
	}
}

// KeepDamage marks the state as damaged beyond repair, and stores cause as the reason. From then on, every Open acts as
// if Options.RowsOnly were set, and DB.Damage returns ErrDamagedRows with that cause.
//
// The mark keeps the intact rows readable. A normal Open starts any pending compaction, and fails when the compaction
// reaches the damaged rows. With RowsOnly, Open does not compact.
func (db *DB) KeepDamage(cause string) error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()

	return s.damage.write(keptDamageName, cause)
}

// HasDamage reports whether a table of the closed state in o.Dir is damaged. It opens the state, and
// reads all of it. It leaves any other problem to Open.
func HasDamage(o Options) bool {
	o = o.withDefaults()
	if _, exists, _ := readPointer(o.FS, o.Dir); !exists {
		return false
	}

	o.RowsOnly = true
	o.OnFatal = func(error) {} // the call that fails reports it
	db, err := Open(o)
	if err == nil {
		err = errors.Join(db.CheckFiles(), db.Close())
	}
	return errors.Is(err, ErrCorrupt)
}

// UnreadableTables returns the tables of which a scan cannot read all rows. If there are any, the
// store accepts no more writes, as after every read of a damaged file.
func (db *DB) UnreadableTables() (tables []Table, err error) {
	for t := internal + 1; t <= lastTable; t++ {
		err := db.Scan(t, nil, nil, func(_, _ []byte) bool { return true })
		if errors.Is(err, ErrCorrupt) {
			tables = append(tables, t)
		} else if err != nil {
			return nil, err
		}
	}
	return tables, nil
}

// CheckFiles reads all blocks of the state's table files, and verifies their checksums. Unlike a scan of the rows,
// it also finds damage in parts such as bloom filters, which can make a lookup or a compaction fail. It returns
// ErrCorrupt for damage, including a sector that the disk cannot read. Any other error comes from the file system.
func (db *DB) CheckFiles() error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()

	// If the rows can be read after all, a Rewrite undoes KeepDamage.
	if cause := s.damage.Err(); errors.Is(cause, ErrDamagedRows) {
		return corrupt(s.dir, cause)
	}

	err = s.checkTables(context.Background())
	if errors.Is(err, syscall.EIO) {
		return corrupt(s.dir, err)
	}
	return readError(s.dir, err)
}

// checkTables returns the first error of checkTable for the state's tables.
func (s *state) checkTables(ctx context.Context) error {
	levels, err := asDB(s.pdb).SSTables()
	if err != nil {
		return err
	}

	for _, table := range slices.Concat(levels...) {
		if err := ctx.Err(); err != nil {
			return err
		}

		// Open has found all tables, so a compaction has replaced a missing one.
		err := checkTable(s.files.FS, s.dir, table.BackingSSTNum.String()+".sst")
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// checkTable compares the blocks of a table with their checksums. It bypasses the cache. Pebble skips
// the blocks of overwritten values, which nobody reads once the views of that time are closed.
func checkTable(fsys vfs.FS, dir, name string) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		}
	}()

	file, err := fsys.Open(fsys.PathJoin(dir, name))
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return errors.Join(err, file.Close())
	}

	table, err := sstable.NewReader(context.Background(), readable, completeOptions().MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(table.ValidateBlockChecksums(), table.Close())
}

// Rewrite copies all rows of the state into new files, and keeps the log position. That can repair files that are
// damaged outside the rows, for example in their bloom filters. For such a repair, open the DB with Options.RowsOnly.
// If the rows themselves are damaged, the error is ErrCorrupt.
//
// Rewrite replaces the state in the same way as Restore, so the same guarantees and conditions apply.
func (db *DB) Rewrite() error {
	if !db.writing.CompareAndSwap(false, true) {
		return fmt.Errorf("%w: rewrite while a batch is open", ErrMisuse)
	}
	defer db.writing.Store(false)

	view, err := db.View()
	if err != nil {
		return err
	}
	defer view.Close()

	fresh, err := db.buildState(func(add addRow) (Applied, error) {
		return view.applied, view.loadedRows(everyRow, add)
	})
	if err != nil {
		return err
	}
	return db.install(view.s, fresh)
}

// readRowsOnly implements Options.RowsOnly.
func readRowsOnly(p *pebble.Options) {
	for i := range p.Levels {
		p.Levels[i].FilterPolicy = pebble.NoFilterPolicy // Pebble ignores the filters of other policies
	}
	p.DisableTableStats = true
	p.DisableAutomaticCompactions = true
	p.L0StopWritesThreshold = math.MaxInt32 // no compaction would end the stall
}
