package store

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// Checkpoint is a snapshot of the state that consists of Pebble's files. WriteTo streams these files, and
// DB.Restore reads the stream. Compared with the stream of a View, this transfer takes a fifth of the CPU
// time and half the bytes, because neither the sender nor the receiver handles single rows.
//
// The files are hard links, or copies if the file system has no hard links. Once compactions have replaced
// the original files, a Checkpoint can therefore take as much disk space as the state. Close it before the
// DB.
type Checkpoint struct {
	db      *DB
	s       *state
	dir     string
	applied Applied
	files   []streamedFile
	closing sync.Once
}

// Checkpoint flushes the state, and takes a checkpoint of it. Commits go on meanwhile.
//
// Like any flush, this one waits if the disk is full, and stops the store if it fails.
//
// If the flush succeeds but taking the checkpoint fails, the store keeps running. However, it assumes that its files
// are damaged, and [DB.Damage] returns the error from then on. The same happens if Checkpoint.WriteTo cannot read a
// file. The exception is a lack of disk space, file descriptors or memory, which does not count as damage. Even with
// damaged files, a View may still be able to read all rows.
func (db *DB) Checkpoint() (*Checkpoint, error) {
	s, err := db.acquire()
	if err != nil {
		return nil, err
	}

	c := &Checkpoint{db: db, s: s, dir: db.newStateDir()}
	if err := c.take(); err != nil {
		return nil, fmt.Errorf("store: checkpoint: %w", errors.Join(err, c.Close()))
	}
	return c, nil
}

func (c *Checkpoint) take() error {
	if err := c.s.damage.Err(); err != nil {
		return err
	}

	// The flush is needed even without new commits: Pebble cannot copy the manifest of a received
	// state before it has written to it.
	if err := c.s.flush(); err != nil {
		return err
	}

	err := c.copyFiles()
	if err == nil {
		err = c.listFiles()
	}
	if err == nil {
		err = c.readPosition()
	}
	if err != nil && !isShortage(err) {
		c.s.damage.note(err)
	}
	return err
}

func (c *Checkpoint) copyFiles() error {
	c.db.checkpointing.lock()
	defer c.db.checkpointing.unlock()

	own := newFailure(c.dir, nil)
	c.s.files.checkpoint.Store(&failStopFS{FS: c.db.opts.FS, failure: own})
	defer c.s.files.checkpoint.Store(nil)

	err := asDB(c.s.pdb).Checkpoint(c.dir)
	return cmp.Or(own.Cause(), err) // failStopFS hides some errors from Pebble
}

func (c *Checkpoint) listFiles() error {
	names, err := c.db.opts.FS.List(c.dir)
	if err != nil {
		return err
	}

	for _, name := range names {
		// Pebble's WAL is empty. The receiver would flush it when it opens the files, and wait for
		// compactions meanwhile. On a full disk, that flush would never end.
		if strings.HasSuffix(name, ".log") {
			continue
		}

		info, err := c.db.opts.FS.Stat(c.path(name))
		if err != nil {
			return err
		}
		c.files = append(c.files, streamedFile{name, info.Size()})
	}
	return nil
}

// readPosition opens the checkpoint, because another flush may have followed the one of take. That
// also shows that all its tables are there.
func (c *Checkpoint) readPosition() error {
	p := pebbleOptions(c.db.opts, c.db.cache)
	p.FS = c.db.opts.FS
	p.ReadOnly = true
	watchFailures(newFailure(c.dir, nil), p, c.db.opts.Logger) // or damage would end the process

	pdb, err := pebble.Open(c.dir, p)
	if err != nil {
		return err
	}

	c.applied, err = readApplied(pdb)
	return errors.Join(err, pdb.Close())
}

func (c *Checkpoint) path(name string) string { return c.db.opts.FS.PathJoin(c.dir, name) }

// Applied returns the log position of the Checkpoint.
func (c *Checkpoint) Applied() Applied { return c.applied }

// Close removes the Checkpoint. It may be called more than once, but not during WriteTo.
func (c *Checkpoint) Close() (err error) {
	c.closing.Do(func() {
		err = c.db.opts.FS.RemoveAll(c.dir)
		c.s.unref()
	})
	return err
}
