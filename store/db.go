package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"
	"time"
)

// DB is the replicated state of one node on disk.
//
// Only one goroutine, that of the state machine, may use NewBatch, Batch and Restore. All other
// methods may be called from any goroutine at any time, including during writes.
type DB struct {
	opts  Options
	cache pebbleCache
	lock  io.Closer

	current  atomic.Pointer[state] // nil once closed
	writing  atomic.Bool           // a batch is open or a Restore is running
	retiring sync.WaitGroup        // states replaced by a Restore but not removed yet

	lastState  atomic.Uint64 // highest number of a state directory so far
	committing diskLock      // held during a commit; guards tracker
	tracker    *Tracker

	checkpointing diskLock // held while Pebble writes a Checkpoint
}

// Open opens the state in o.Dir, or creates an empty one. It removes the leftovers of an interrupted Restore. If a
// compaction is due, for example after a crash during heavy writing, Open waits for it.
//
// Open fails with ErrLocked, ErrUnwritable, ErrCorrupt, ErrVersion, or an error of the file system.
func Open(o Options) (*DB, error) {
	o = o.withDefaults()
	if o.Dir == "" {
		return nil, fmt.Errorf("%w: no directory given", ErrMisuse)
	}
	if err := o.FS.MkdirAll(o.Dir, 0o755); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrUnwritable, o.Dir, err)
	}

	lock, err := lockDir(o)
	if err != nil {
		return nil, err
	}

	db := &DB{
		opts:          o,
		lock:          lock,
		cache:         o.newCache(),
		committing:    make(diskLock, 1),
		checkpointing: make(diskLock, 1),
	}
	s, err := db.openCurrent()
	if err != nil {
		db.cache.Unref()
		return nil, errors.Join(err, lock.Close())
	}

	s.failure.arm(db.fatal)
	db.current.Store(s)
	return db, nil
}

// lockDir distinguishes a lock held by another process from a lock file that cannot be created.
// Only the latter is an *fs.PathError.
func lockDir(o Options) (io.Closer, error) {
	lock, err := o.FS.Lock(o.FS.PathJoin(o.Dir, lockName))
	if err == nil {
		return lock, nil
	}
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fmt.Errorf("%w: %s: %w", ErrUnwritable, o.Dir, err)
	}
	return nil, fmt.Errorf("%w: %s: %w", ErrLocked, o.Dir, err)
}

func (db *DB) fatal(err error) {
	if db.opts.OnFatal != nil {
		db.opts.OnFatal(err)
	} else {
		db.opts.Logger.Errorf("store: stopped accepting writes: %v", err)
	}
}

func (db *DB) openCurrent() (*state, error) {
	fsys, dir := db.opts.FS, db.opts.Dir
	n, ok, err := findCurrent(fsys, dir)
	if errors.Is(err, ErrCorrupt) && db.opts.RowsOnly {
		// The pointer holds no data if there is only one state. Rewrite writes it again.
		if states, _ := listStates(fsys, dir); len(states) == 1 {
			n, ok, err = states[0], true, nil
		}
	}
	if err != nil {
		return nil, err
	}

	db.lastState.Store(max(n, firstState))
	if !ok {
		return db.openFirst()
	}

	path := fsys.PathJoin(dir, stateName(n))
	if err := db.checkPosition(path); err != nil {
		return nil, err
	}
	if err := db.removeLeftovers(n); err != nil {
		return nil, err
	}
	return db.openState(path, false)
}

// openFirst creates the first state, or continues a creation that was interrupted before the
// pointer was written. It removes nothing: the pointer may have existed and been lost.
func (db *DB) openFirst() (*state, error) {
	fsys, dir := db.opts.FS, db.opts.Dir
	if err := syncDir(fsys, fsys.PathDir(dir)); err != nil {
		return nil, err
	}

	s, err := db.openState(fsys.PathJoin(dir, stateName(firstState)), true)
	if err != nil {
		return nil, err
	}
	if err = syncDir(fsys, dir); err == nil {
		_, err = writePointer(fsys, dir, firstState)
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}

	return s, nil
}

// removeLeftovers removes every state directory except number n, the current state. It syncs the parent
// directory first, because the rename that made CURRENT-STATE point to n may not be durable yet. Without the
// sync, a power loss could leave CURRENT-STATE pointing to a state that was removed.
func (db *DB) removeLeftovers(n uint64) error {
	fsys, dir := db.opts.FS, db.opts.Dir
	states, err := listStates(fsys, dir)
	if err != nil {
		return err
	}
	if err := syncDir(fsys, dir); err != nil {
		return err
	}

	for _, old := range states {
		if old == n {
			continue
		}
		db.opts.Logger.Infof("store: removing %s, left over from an interrupted restore or checkpoint", stateName(old))
		if err := fsys.RemoveAll(fsys.PathJoin(dir, stateName(old))); err != nil {
			return fmt.Errorf("store: remove %s: %w", stateName(old), err)
		}
	}

	return removeIfThere(fsys, fsys.PathJoin(dir, pointerTemp))
}

// Close flushes the state, waits for open Views and running reads, and releases the directory. Before the call, the
// writing goroutine must have stopped and closed its batch.
//
// The DB is closed even if Close returns an error from the flush or from Pebble. Afterwards, other methods fail with
// ErrClosed, and a second Close does nothing and returns nil.
func (db *DB) Close() error {
	flushErr := db.Flush()
	s := db.current.Swap(nil)
	if s == nil {
		return nil
	}
	s.unref()
	<-s.idle
	err := errors.Join(flushErr, s.close())
	db.retiring.Wait()
	db.cache.Unref()
	return errors.Join(err, db.lock.Close())
}

// Flush makes everything committed so far durable. Concurrent commits only wait while Pebble
// switches to a new memtable.
func (db *DB) Flush() error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()
	return s.flush()
}

// StartFlush is Flush, but does not wait for the disk. If the flush fails later, Err says so.
func (db *DB) StartFlush() error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()

	_, err = s.startFlush()
	return err
}

// Err returns why the store accepts no writes (ErrFailed or ErrClosed), or nil if it does.
func (db *DB) Err() error {
	if s := db.current.Load(); s != nil {
		return s.failure.Err()
	}
	return ErrClosed
}

// Applied returns the log position of the last Commit or Restore. Reads that start afterwards
// see the rows up to that position. After Close it returns the zero value.
func (db *DB) Applied() Applied {
	if s := db.current.Load(); s != nil {
		return *s.applied.Load()
	}
	return Applied{}
}

// acquire returns the current state with a reference that the caller must release.
func (db *DB) acquire() (*state, error) {
	for {
		s := db.current.Load()
		if s == nil {
			return nil, ErrClosed
		}
		if s.ref() {
			return s, nil
		}
	}
}

// retire releases the DB's own reference to a replaced state, and removes the state after its
// last reader.
func (db *DB) retire(s *state) {
	db.retiring.Go(func() {
		<-s.idle
		if err := errors.Join(s.close(), db.removeSlowly(s.dir)); err != nil {
			db.opts.Logger.Errorf("store: cannot remove the replaced state: %v (the next start tries again)", err)
		}
	})
	s.unref()
}

// removeSlowly removes the directory of a state that was replaced. It deletes one file at a time, with pauses. The
// pauses leave most of the disk's time to the new state, whose caches are cold. On a file system that discards
// (trims) freed blocks, removing a large state at once would keep the disk busy for seconds, and reads would have to
// wait.
func (db *DB) removeSlowly(dir string) error {
	const pauseFactor = 4

	fsys := db.opts.FS
	names, _ := fsys.List(dir) // RemoveAll reports any error
	for _, name := range names {
		began := time.Now()
		if db.current.Load() == nil || fsys.Remove(fsys.PathJoin(dir, name)) != nil {
			break
		}
		time.Sleep(min(pauseFactor*time.Since(began), time.Second))
	}

	return fsys.RemoveAll(dir)
}
