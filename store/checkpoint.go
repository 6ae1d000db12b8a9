package store

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// Checkpoint is a snapshot of the state's files. DB.Restore reads its stream like that of a View.
// That takes a fifth of the CPU time and half the bytes, because neither side handles single rows.
//
// It consists of hard links, or of copies if the file system has none. So it can take as much disk
// space as the state, once compactions have replaced the files. It must be closed before the DB.
type Checkpoint struct {
	db      *DB
	s       *state
	dir     string
	applied Applied
	files   []streamedFile
	closing sync.Once
}

// Checkpoint flushes the state, and takes a checkpoint of it. Commits go on meanwhile. Its writes
// count as those of the state: they wait on a full disk, and a failed one can stop the store.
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
	// The flush is needed even without new commits: Pebble cannot copy the manifest of a received
	// state before it has written to it.
	if err := c.s.flush(); err != nil {
		return err
	}
	if err := asDB(c.s.pdb).Checkpoint(c.dir); err != nil {
		return err
	}
	if err := c.s.failure.Err(); err != nil {
		return err // failStopFS hides some errors from Pebble
	}

	if err := c.listFiles(); err != nil {
		return err
	}
	return c.readPosition()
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

// checkTable keeps the damage of one disk from spreading to other nodes. Like any read that finds
// damage, it stops the store.
func (c *Checkpoint) checkTable(name string) error {
	err := c.readBlocks(name)
	if err == nil {
		return nil
	}

	err = fmt.Errorf("%s: %w", name, err)
	if isDamage(err) {
		c.s.failure.set(err)
	}
	return readError(c.s.dir, err)
}

// readBlocks compares the blocks of a table with their checksums. It bypasses the cache. Pebble skips
// the blocks of overwritten values, which the receiver never reads.
func (c *Checkpoint) readBlocks(name string) error {
	file, err := c.db.opts.FS.Open(c.path(name))
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(file)
	if err != nil {
		return errors.Join(err, file.Close())
	}

	table, err := sstable.NewReader(context.Background(), readable, completeOptions(c.db).MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(table.ValidateBlockChecksums(), table.Close())
}
