// Package fastdisk makes real files cheap for the tests that import it. It wraps vfs.Default, so
// that syncs do nothing and ballast files stay empty. Package harness imports it.
//
// A sync takes about 18 ms on a Mac, and only a power cut could show that it is missing. Tests of
// durability keep their syncs: they use a file system in memory that loses unsynced data, or run
// the binary, which does not contain this package. Benchmarks keep their syncs too.
package fastdisk

import (
	"flag"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func init() { vfs.Default = files{vfs.Default} }

type files struct{ vfs.FS }

// SkipsSyncs reports whether this process runs tests, and no benchmarks. Package raftlog asks on
// behalf of bbolt, which opens its files itself.
func (files) SkipsSyncs() bool {
	benchmarks := flag.Lookup("test.bench")
	return benchmarks != nil && benchmarks.Value.String() == ""
}

func (f files) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.wrap(f.FS.Create(name, category))
	if err == nil && filepath.Base(name) == "ballast" {
		file = emptyBallast{file}
	}
	return file, err
}

func (f files) OpenReadWrite(name string, category vfs.DiskWriteCategory, options ...vfs.OpenOption) (vfs.File, error) {
	return f.wrap(f.FS.OpenReadWrite(name, category, options...))
}

func (f files) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.wrap(f.FS.ReuseForWrite(from, to, category))
}

func (f files) OpenDir(name string) (vfs.File, error) { return f.wrap(f.FS.OpenDir(name)) }

func (f files) wrap(file vfs.File, err error) (vfs.File, error) {
	if err != nil || !f.SkipsSyncs() {
		return file, err
	}
	return unsynced{file}, nil
}

type unsynced struct{ vfs.File }

func (unsynced) Sync() error                { return nil }
func (unsynced) SyncData() error            { return nil }
func (unsynced) SyncTo(int64) (bool, error) { return false, nil }

// A node reserves 16 MiB in a ballast file. If temporary directories are in memory, this takes longer than the
// rest of its start. No test in one process fills a real disk.
type emptyBallast struct{ vfs.File }

func (emptyBallast) Preallocate(offset, length int64) error { return nil }
