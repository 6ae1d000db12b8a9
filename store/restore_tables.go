package store

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// tableTarget is the uncompressed size at which a restore starts the next table file. It is similar to the size of
// Pebble's own files.
//
// Larger files would slow down lookups. Each file has one bloom filter, and a filter that is too large to stay in the
// cache is read from disk on every lookup. For example, with 64 MiB files of short rows, a lookup took 0.9 ms while
// full memtables took up part of the cache.
const tableTarget = 8 << 20

// bottomLevel is the level of the tables of a restore, which are the only files of a new Pebble
// instance.
const bottomLevel = 6

// writeTables writes all rows of the source to sorted table files in dir, syncs the files, and returns their
// paths. It returns an error if any part of the source is invalid.
//
// The row that records the applied log position gets a file of its own. That row sorts before all others, but its
// value is known only after the source has ended.
func (db *DB) writeTables(dir string, from source) (files []string, applied Applied, err error) {
	w := &tableWriter{fs: db.opts.FS, dir: dir, opts: tableOptions()}
	defer func() {
		if err != nil {
			_ = w.finish() // the file is removed with the directory
		}
	}()

	if applied, err = from(w.add); err != nil {
		return nil, applied, err
	}
	if err := w.finish(); err != nil {
		return nil, applied, err
	}
	if err := w.add(appliedKey, applied.encode()); err != nil {
		return nil, applied, err
	}

	return w.files, applied, w.finish()
}

func tableOptions() sstable.WriterOptions {
	return completeOptions().MakeWriterOptions(bottomLevel, pebbleFormat.MaxTableFormat())
}

type tableWriter struct {
	fs    vfs.FS
	dir   string
	opts  sstable.WriterOptions
	files []string
	w     *sstable.Writer // nil between tables
	size  int
}

// begin opens the next table.
func (t *tableWriter) begin() error {
	path := t.fs.PathJoin(t.dir, fmt.Sprintf("%06d.sst", len(t.files)+1))
	f, err := t.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}

	t.files = append(t.files, path)
	t.w, t.size = sstable.NewWriter(objstorageprovider.NewFileWritable(f), t.opts), 0
	return nil
}

func (t *tableWriter) add(key, value []byte) error {
	if t.w == nil {
		if err := t.begin(); err != nil {
			return err
		}
	}

	if err := t.w.Set(key, value); err != nil {
		return err
	}

	t.size += len(key) + len(value)
	if t.size >= tableTarget {
		return t.finish()
	}
	return nil
}

// finish completes and syncs the open table.
func (t *tableWriter) finish() error {
	if t.w == nil {
		return nil
	}
	err := t.w.Close()
	t.w = nil
	return err
}
