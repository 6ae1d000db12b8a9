package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A table holds more than rows: a bloom filter, and ranges that were deleted since. Damage there can
// stop a lookup, a compaction or a Checkpoint, although a scan still finds every row. Rewrite repairs
// that without a loss. A scan needs a table's index, properties and footer, so damage there counts as
// that of its rows.

// Damage returns why a file of the current state could not be read, or nil. The error ends when the
// state is replaced or closed, but see KeepDamage. Until then, Checkpoint fails.
func (db *DB) Damage() error {
	if s := db.current.Load(); s != nil {
		return s.damage.Err()
	}
	return nil
}

// noteDamage keeps the first cause of a state's Damage.
func (s *state) noteDamage(cause error) {
	text, _, _ := strings.Cut(cause.Error(), "\n")
	s.damage.set(errors.New(text))
}

// keptDamageName is the file with the cause of KeepDamage. It is in the state's directory, so whatever
// replaces the state removes it.
const keptDamageName = "DAMAGED-ROWS"

// KeepDamage marks a state whose damaged rows nothing can repair, so that the others can be read. Each
// later Open reports ErrDamagedRows and the cause as its Damage, and acts as with Options.RowsOnly.
// Otherwise a compaction that is due would read the damage, and Open would fail every time.
func (db *DB) KeepDamage(cause string) error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()

	fsys := db.opts.FS
	if err := writeSynced(fsys, fsys.PathJoin(s.dir, keptDamageName), []byte(cause)); err != nil {
		return err
	}
	return syncDir(fsys, s.dir)
}

// keptDamage returns the cause that KeepDamage has recorded in a state's directory, or nil.
func keptDamage(fsys vfs.FS, dir string) error {
	const maxLen = 1024

	file, err := fsys.Open(fsys.PathJoin(dir, keptDamageName))
	if err != nil {
		return nil
	}
	defer file.Close()

	cause, _ := io.ReadAll(io.LimitReader(file, maxLen))
	return fmt.Errorf("%w: %s", ErrDamagedRows, cause)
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

// CheckFiles reads all blocks of the state's tables. So it finds the damage that can stop a lookup or
// a compaction, and that a scan passes over. Errors: ErrCorrupt, also for a sector that the disk
// cannot read, or those of the file system.
func (db *DB) CheckFiles() error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()

	// If the rows can be read after all, a Rewrite removes the mark.
	if cause := keptDamage(db.opts.FS, s.dir); cause != nil {
		return corrupt(s.dir, cause)
	}

	levels, err := asDB(s.pdb).SSTables()
	if err != nil {
		return readError(s.dir, err)
	}

	for _, level := range levels {
		for _, table := range level {
			err := checkTable(db.opts.FS, s.dir, table.BackingSSTNum.String()+".sst")
			switch {
			case err == nil:
			case errors.Is(err, fs.ErrNotExist): // Open has found it, so a compaction has replaced it
			case errors.Is(err, syscall.EIO):
				return corrupt(s.dir, err)
			default:
				return readError(s.dir, err)
			}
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

// Rewrite replaces the state's files by new ones with the same rows and log position. The guarantees
// and conditions of Restore apply. To get past damage, open the DB with Options.RowsOnly. If the rows
// themselves are damaged, the error is ErrCorrupt.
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

// firstError keeps the first error that it is given.
type firstError struct{ err atomic.Pointer[error] }

func (f *firstError) set(err error) { f.err.CompareAndSwap(nil, &err) }

func (f *firstError) Err() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}
