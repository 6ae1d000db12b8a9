package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
)

// Restore replaces the whole state with the one in the stream of a View or a Checkpoint, and returns
// its log position. When it returns nil, the new state is durable and visible to all later
// reads. Open Views and Scans keep the old state until they are closed. Restore reads r exactly
// to the end of the stream.
//
// Restore builds a new directory beside the old one, so both need disk space for a while. On an error, such as a
// truncated or damaged stream or a full disk, the old state is unchanged and stays in use, and the new directory is
// removed.
//
// The exception is an error in the last step, the sync that makes the switch to the new directory durable. A power
// loss could then leave either state. So the store stops accepting writes (ErrFailed), and the next Open uses the
// state that it finds.
//
// Call it on the writer's goroutine, with no batch open.
func (db *DB) Restore(r io.Reader) (Applied, error) {
	if !db.writing.CompareAndSwap(false, true) {
		return Applied{}, fmt.Errorf("%w: restore while a batch is open", ErrMisuse)
	}
	defer db.writing.Store(false)

	old, err := db.acquire()
	if err != nil {
		return Applied{}, err
	}
	defer old.unref()

	applied, err := db.replace(old, func() (*state, error) { return db.readState(r) })
	if err != nil {
		return Applied{}, err
	}

	db.opts.Logger.Infof("store: restored the state of entry %d (term %d)", applied.Index, applied.Term)
	return applied, nil
}

// readState builds a complete, durable state from a stream of rows or files.
func (db *DB) readState(r io.Reader) (*state, error) {
	var header bytes.Buffer
	applied, err := ReadStreamHeader(io.TeeReader(r, &header))
	if err != nil {
		return nil, err
	}

	stream := io.MultiReader(&header, r)
	if versionIn(header.Bytes()) == filesVersion {
		return db.unpackState(stream, applied)
	}

	rows, err := NewStreamReader(stream)
	if err != nil {
		return nil, err
	}
	return db.buildState(func(add addRow) (Applied, error) { return applied, rows.each(add) })
}

// unpackState is buildState for a stream of files.
func (db *DB) unpackState(stream io.Reader, want Applied) (*state, error) {
	fsys := db.opts.FS
	dir := db.newStateDir()
	if err := unpackFiles(fsys, dir, stream); err != nil {
		return nil, errors.Join(err, fsys.RemoveAll(dir))
	}

	fresh, err := db.openState(dir, false)
	if err != nil {
		return nil, errors.Join(err, fsys.RemoveAll(dir))
	}
	if got := *fresh.applied.Load(); got != want {
		err := fmt.Errorf("%w: its files are at %+v, its header at %+v", ErrStream, got, want)
		return nil, errors.Join(err, db.discard(fresh))
	}
	return fresh, nil
}

// newStateDir returns an unused path, which the next Open removes unless it has become the current
// state. No number is used twice, because an abandoned state keeps its lock (see state.close).
func (db *DB) newStateDir() string {
	return db.opts.FS.PathJoin(db.opts.Dir, stateName(db.lastState.Add(1)))
}

// addRow adds a row to a new state, in ascending order. key includes the table byte.
type addRow = func(key, value []byte) error

// source adds all rows of a new state and returns its log position.
type source = func(add addRow) (Applied, error)

// replace builds a new state and puts it in the place of the old one, to which
// the caller must hold a reference. The guarantees of Restore apply.
func (db *DB) replace(old *state, build func() (*state, error)) (Applied, error) {
	if err := old.failure.Err(); err != nil {
		return Applied{}, err
	}
	fresh, err := build()
	if err != nil {
		return Applied{}, fmt.Errorf("store: restore: %w", err)
	}
	if err := db.install(old, fresh); err != nil {
		return Applied{}, err
	}
	return *fresh.applied.Load(), nil
}

// install puts a complete, durable state in the place of the old one. On an error it closes the new state.
func (db *DB) install(old, fresh *state) error {
	// While the new state was being built, its writes failed at once if the disk was full. After the call of arm, they
	// wait for space instead. The disk now holds both states and may well fill up, and that must not fail a compaction
	// of the new state in the middle of the switch.
	//
	// The check after arm catches the writes that failed earlier. It misses a failure that Pebble has not reported yet.
	// In that rare case the node stops, and restarts with the new state.
	fresh.failure.arm(func(error) {})
	if err := fresh.failure.Err(); err != nil {
		return fmt.Errorf("store: restore: %w", errors.Join(err, db.discard(fresh)))
	}

	n, _ := parseStateName(db.opts.FS.PathBase(fresh.dir))
	if renamed, err := writePointer(db.opts.FS, db.opts.Dir, n); err != nil {
		fresh.failure.set(err) // or closing it could wait for a compaction that waits for space
		if renamed {
			old.failure.set(err)
			return errors.Join(old.failure.Err(), fresh.close())
		}
		return fmt.Errorf("store: restore: %w", errors.Join(err, db.discard(fresh)))
	}

	if !db.current.CompareAndSwap(old, fresh) {
		return errors.Join(ErrClosed, fresh.close())
	}

	fresh.failure.arm(db.fatal)
	db.retire(old)
	return nil
}

// buildState builds a complete, durable state in a new directory, from the rows of a source. It writes the rows
// directly into sorted table files, which a new Pebble instance then ingests in one atomic step.
//
// The files are written without failStopFS, the wrapper that stops the store after a disk failure. A full disk
// should only fail this call, and leave the current state running.
func (db *DB) buildState(from source) (_ *state, err error) {
	fsys := db.opts.FS
	dir := db.newStateDir()
	if err := fsys.RemoveAll(dir); err != nil { // left by an earlier process
		return nil, err
	}
	var fresh *state
	defer func() {
		if err == nil {
			return
		}
		if fresh != nil {
			err = errors.Join(err, fresh.close())
		}
		err = errors.Join(err, fsys.RemoveAll(dir))
	}()

	load := fsys.PathJoin(dir, "load")
	if err := fsys.MkdirAll(load, 0o755); err != nil {
		return nil, err
	}
	files, applied, err := db.writeTables(load, from)
	if err != nil {
		return nil, err
	}
	if fresh, err = db.openState(dir, true); err != nil {
		return nil, err
	}
	if err := fresh.ingest(files); err != nil {
		return nil, err
	}
	if got := *fresh.applied.Load(); got != applied {
		return nil, fmt.Errorf("store: built state is at %+v, its source at %+v", got, applied)
	}
	if err := fsys.RemoveAll(load); err != nil {
		return nil, err
	}
	return fresh, syncDir(fsys, db.opts.Dir)
}

// ingest adds sorted tables to the state and reads the applied row from them. The tables are
// durable on return.
func (s *state) ingest(files []string) error {
	if err := asDB(s.pdb).Ingest(context.Background(), files); err != nil {
		return err
	}
	if err := s.failure.Err(); err != nil {
		return err
	}
	a, err := readApplied(asDB(s.pdb))
	if err != nil {
		return err
	}
	s.applied.Store(&a)
	return nil
}

// discard closes and removes a state that is not in use.
func (db *DB) discard(s *state) error {
	err := s.close()
	if s.failure.Err() != nil {
		err = nil // it only repeats the failure
	}
	return errors.Join(err, db.opts.FS.RemoveAll(s.dir))
}
