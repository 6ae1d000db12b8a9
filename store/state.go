package store

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kgs-cluster/kgs/internal/stack"
)

// state is one version of the store's data: a directory, and the Pebble instance that has opened it. Restore replaces
// the current state with a new one. Readers may still hold references to the old state, so its directory is removed
// when the last reference is released.
type state struct {
	dir       string
	pdb       pebbleReader
	failure   *failure
	damage    *damageRecord // see DB.Damage
	files     *failStopFS
	applied   atomic.Pointer[Applied] // of the last commit
	gaps      sharedGaps
	unflushed *unflushed
	flushes   flushGuard
	manifests atomic.Int64 // number of manifests that Pebble has begun

	refs     atomic.Int64  // 1 for the current state, plus 1 per reader
	idle     chan struct{} // closed when refs reaches 0
	inPebble atomic.Int64  // running calls that may be blocked in a write stall
}

// openState opens dir. If create is set, an absent or empty directory becomes an empty state.
// Otherwise it is damaged: a complete state has lost its files.
func (db *DB) openState(dir string, create bool) (*state, error) {
	f := newFailure(dir, db.opts.AwaitRoom)
	s := &state{
		dir:       dir,
		failure:   f,
		unflushed: newUnflushed(db.opts),
		flushes:   newFlushGuard(db.opts),
		idle:      make(chan struct{}),
	}
	s.files = &failStopFS{FS: db.opts.FS, failure: f}
	s.damage = &damageRecord{fs: db.opts.FS, dir: dir, log: db.opts.Logger}
	f.onDamage = s.damage.note

	hasKeptRows := false
	if !create {
		var err error
		if hasKeptRows, err = s.damage.load(); err != nil {
			return nil, openError(dir, err)
		}
	}

	p := pebbleOptions(db.opts, db.cache)
	p.FS = s.files
	p.ErrorIfNotExists = !create
	if db.opts.RowsOnly || hasKeptRows {
		readRowsOnly(p)
	}
	watchFailures(f, p, db.opts.Logger)
	p.EventListener.FlushEnd = func(pebble.FlushInfo) { s.unflushed.outdated.Store(true) }
	p.EventListener.ManifestCreated = func(pebble.ManifestCreateInfo) { s.manifests.Add(1) }

	// pebble.Open can take seconds. Although the store writes no WAL, Pebble keeps an empty WAL file. Open flushes
	// that file, and then waits for the compactions that the flush has started.
	//
	// Do not remove the WAL file to save that time, because the flush also syncs Pebble's manifest (its list of files).
	// Without that sync, the state could be lost like this:
	//
	//  1. A process updates the manifest, and is killed before it syncs the update.
	//  2. The next Open reads the updated manifest, and deletes the files that it no longer lists.
	//  3. A power loss brings back the older manifest, which needs the deleted files.
	//
	// Only a Checkpoint from another node comes without the WAL file. That is safe, because its files are durable
	// already.
	var pdb *pebble.DB
	var err error
	f.whileOpening(func() { pdb, err = pebble.Open(dir, p) })
	if err != nil {
		return nil, openError(dir, err)
	}
	s.pdb = pdb
	s.refs.Store(1)
	a, err := readApplied(pdb)
	if err == nil {
		err = f.Err()
	}
	if err != nil {
		_ = s.close()
		return nil, openError(dir, err)
	}
	s.applied.Store(&a)
	return s, nil
}

// checkPosition reads the log position of a closed state, and passes it to Options.CheckPosition.
//
// It opens the state read-only, because a normal Open could destroy data before the check. If Pebble's manifest
// (its list of files) is damaged, Pebble silently ignores the rest of it, and sees an earlier state. A normal Open
// would then delete the newer table files, which may hold the only copy of their rows.
func (db *DB) checkPosition(dir string) error {
	f := newFailure(dir, db.opts.AwaitRoom)
	p := pebbleOptions(db.opts, db.cache)
	p.FS = &failStopFS{FS: db.opts.FS, failure: f}
	p.ReadOnly = true
	readRowsOnly(p)
	watchFailures(f, p, db.opts.Logger)

	pdb, err := pebble.Open(dir, p)
	if err != nil {
		return openError(dir, err)
	}

	at, err := readApplied(pdb)
	if err == nil && at.Index == 0 {
		err = refuseDraft(dir, pdb)
	}
	if err := cmp.Or(err, pdb.Close()); err != nil {
		return openError(dir, err)
	}

	if db.opts.CheckPosition == nil {
		return nil
	}
	return db.opts.CheckPosition(at)
}

// refuseDraft returns an error if a state without a log position has rows. Only a Draft is like that.
// At any other moment a state has the rows of its position, and the caller can compare that with its log.
func refuseDraft(dir string, state pebbleReader) error {
	it, err := newIterator(state, &everyRow)
	if err != nil {
		return err
	}
	hasRows := it.First()
	if err := it.Close(); err != nil {
		return err
	}

	if hasRows {
		return corrupt(dir, errors.New("it has rows, but no log position"))
	}
	return nil
}

// ref takes a reference, unless the last one has been released.
func (s *state) ref() bool {
	for {
		n := s.refs.Load()
		if n == 0 {
			return false
		}
		if s.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

func (s *state) unref() {
	if s.refs.Add(-1) == 0 {
		close(s.idle)
	}
}

// guard runs a Pebble write on a new goroutine, and returns when the write ends or the store fails. So the
// caller does not hang if Pebble waits forever for a flush that can no longer succeed.
//
// After a failure, it is unknown whether the write took effect in memory. The disk holds all writes up to
// some point, which may lie before or after this write.
func (s *state) guard(write func() error) error {
	if err := s.failure.Err(); err != nil {
		return err
	}

	done := make(chan error, 1)
	s.inPebble.Add(1)
	go func() {
		stack.Grow()
		err := write()
		s.inPebble.Add(-1)
		done <- err
	}()

	select {
	case err := <-done:
		if ferr := s.failure.Err(); ferr != nil {
			return ferr // Pebble returns nil after some of its Fatalf calls
		}
		return err
	case <-s.failure.done:
		return s.failure.Err()
	}
}

// close closes the Pebble instance; all references must have been released.
//
// After a disk failure, a write may be stuck inside Pebble, and the instance then cannot be closed.
// close abandons such an instance and returns nil. That loses no data, because failStopFS lets none
// of its writes reach the disk. But this process can no longer open the directory.
func (s *state) close() error {
	if s.failure.Err() != nil && s.hasStuckWriter() {
		return nil
	}
	if err := s.pdb.Close(); err != nil {
		return fmt.Errorf("store: close %s: %w", s.dir, err)
	}
	return nil
}

// stuckAfter is how long a write may still run after a failure, before it counts as stuck.
const stuckAfter = time.Second

// hasStuckWriter reports whether a write stays in Pebble. guard returns as soon as the store fails, so a write
// that is merely slow may still be running. hasStuckWriter gives that write time to end.
func (s *state) hasStuckWriter() bool {
	for start := time.Now(); s.inPebble.Load() > 0; time.Sleep(retryPause) {
		if time.Since(start) >= stuckAfter {
			return true
		}
	}
	return false
}
