// Package crashfs is Pebble's crashable file system in memory, for tests that copy the disk of a
// running node.
//
// Link, Lock and ReuseForWrite of a vfs.MemFS take its read lock twice. If a CrashClone begins to wait
// for the write lock in between, both wait forever. A node links files for each checkpoint.
package crashfs

import (
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// FS is a vfs.MemFS whose CrashClone may be called at any time.
type FS struct {
	*vfs.MemFS
	cloning sync.Mutex // held by CrashClone, and by the calls that lock twice
}

// New returns an empty file system.
func New() *FS { return &FS{MemFS: vfs.NewCrashableMem()} }

// CrashClone returns a copy with the synced data, and with as much of the rest as cfg says.
func (f *FS) CrashClone(cfg vfs.CrashCloneCfg) *FS {
	f.cloning.Lock()
	defer f.cloning.Unlock()
	return &FS{MemFS: f.MemFS.CrashClone(cfg)}
}

// Link implements vfs.FS.
func (f *FS) Link(oldname, newname string) error {
	f.cloning.Lock()
	defer f.cloning.Unlock()
	return f.MemFS.Link(oldname, newname)
}

// Lock implements vfs.FS.
func (f *FS) Lock(name string) (io.Closer, error) {
	f.cloning.Lock()
	defer f.cloning.Unlock()
	return f.MemFS.Lock(name)
}

// ReuseForWrite implements vfs.FS.
func (f *FS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f.cloning.Lock()
	defer f.cloning.Unlock()
	return f.MemFS.ReuseForWrite(oldname, newname, category)
}
