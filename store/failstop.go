package store

import (
	"strings"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// failStopFS wraps the file system of one Pebble instance. After the first failure, it lets no more writes reach the
// disk, so the next Open finds the state as it was after some earlier commit. Without failStopFS, Pebble would carry
// on after a failed sync, and could add files to its manifest (the list of its files) that the disk has lost.
//
// A write to a full disk is not a failure yet: it waits for space (failure.untilRoom). A sync is never
// retried, because the kernel may have dropped the unsynced data when it reported the error.
type failStopFS struct {
	vfs.FS
	failure *failure

	// checkpoint is set while Pebble writes a Checkpoint, which it does through the file system of
	// the state. Those writes have a failure of their own, because the state does not need them.
	checkpoint atomic.Pointer[failStopFS]

	// throttles is set while compactions should run slowly; see throttledFile.
	throttles atomic.Bool
}

// owner returns the failStopFS that a failed write to path must stop.
func (f *failStopFS) owner(path string) *failStopFS {
	inState := path == f.failure.dir || f.PathDir(path) == f.failure.dir
	if other := f.checkpoint.Load(); other != nil && !inState {
		return other
	}
	return f
}

const (
	markerPrefix   = "marker."
	manifestPrefix = "MANIFEST-"
)

func (f *failStopFS) Unwrap() vfs.FS { return f.FS }

func (f *failStopFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f = f.owner(name)
	if err := f.failure.Err(); err != nil {
		return nil, f.failure.refuse(err)
	}

	// Pebble points to its current manifest with a marker file. It creates the marker before it has synced
	// the directory entry of a new manifest. After a power loss, a file system that does not order these
	// writes could keep the marker and lose the manifest. So sync the directory first.
	if strings.HasPrefix(f.FS.PathBase(name), markerPrefix) {
		if err := syncDir(f.FS, f.FS.PathDir(name)); err != nil {
			return nil, err
		}
	}

	file, err := f.wrap(f.openWithRoom(func() (vfs.File, error) { return f.FS.Create(name, c) }))
	if err == nil && strings.HasPrefix(f.FS.PathBase(name), manifestPrefix) {
		return &failStopManifest{failStopDir{File: file, failure: f.failure}}, nil
	}
	if err == nil && c == compactionWrites {
		return &throttledFile{File: file, throttles: &f.throttles}, nil
	}
	return file, err
}

// Open opens a file, but presents Pebble's OPTIONS file as empty, so that damage to that file does no harm.
// If Pebble cannot parse the file, it refuses to open the database or to take a checkpoint. Yet the file
// holds no data: Pebble only checks the names of the comparer and the merger in it, which never change in
// kgs, and then writes a new OPTIONS file.
func (f *failStopFS) Open(name string, o ...vfs.OpenOption) (vfs.File, error) {
	if strings.HasPrefix(f.PathBase(name), "OPTIONS-") {
		return vfs.NewMemFile(nil), nil
	}
	return f.FS.Open(name, o...)
}

func (f *failStopFS) OpenReadWrite(name string, c vfs.DiskWriteCategory, o ...vfs.OpenOption) (vfs.File, error) {
	if err := f.failure.Err(); err != nil {
		return nil, err
	}
	return f.wrap(f.FS.OpenReadWrite(name, c, o...))
}

func (f *failStopFS) ReuseForWrite(oldname, newname string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return f.wrap(f.openWithRoom(func() (vfs.File, error) { return f.FS.ReuseForWrite(oldname, newname, c) }))
}

func (f *failStopFS) OpenDir(name string) (vfs.File, error) {
	dir, err := f.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &failStopDir{File: dir, failure: f.owner(name).failure}, nil
}

func (f *failStopFS) Link(oldname, newname string) error {
	return f.owner(newname).failure.untilRoom(func() error { return f.FS.Link(oldname, newname) })
}

func (f *failStopFS) Rename(oldname, newname string) error {
	return f.failure.untilRoom(func() error { return f.FS.Rename(oldname, newname) })
}

func (f *failStopFS) Remove(name string) error {
	if err := f.failure.Err(); err != nil {
		return err
	}
	return f.FS.Remove(name)
}

// GetDiskUsage hides errors, because Pebble would report them as failed writes.
func (f *failStopFS) GetDiskUsage(path string) (vfs.DiskUsage, error) {
	u, err := f.FS.GetDiskUsage(path)
	if err != nil {
		return u, vfs.ErrUnsupported
	}
	return u, nil
}

func (f *failStopFS) openWithRoom(open func() (vfs.File, error)) (file vfs.File, err error) {
	err = f.failure.untilRoom(func() (err error) {
		file, err = open()
		return err
	})
	return file, err
}

func (f *failStopFS) wrap(file vfs.File, err error) (vfs.File, error) {
	if err != nil {
		return nil, err
	}
	return &failStopFile{File: file, failure: f.failure}, nil
}

// failStopDir is a directory that hides a failed sync from Pebble, because Pebble would panic on a background
// goroutine (in atomicfs.Marker.Move). It records the error in failure, and reports success.
//
// This is safe. Once a failure is recorded, the store lets no further write reach the disk, and callers that wait
// for durability get the recorded error.
type failStopDir struct {
	vfs.File
	failure *failure
}

func (f *failStopDir) Sync() error {
	if err := f.File.Sync(); err != nil {
		f.failure.set(err)
	}
	return nil
}

// failStopManifest is Pebble's manifest file. Like failStopDir, it records a failed write or sync, but
// reports success to Pebble.
//
// If Pebble saw the failure, it would retry the flush forever, possibly in a busy loop. The store normally slows such
// retries down by sleeping whenever Pebble creates a file (see retryPause). That is not enough here, because some
// flushes create no file.
type failStopManifest struct {
	failStopDir // for its Sync; the File is a failStopFile
}

func (f *failStopManifest) Write(p []byte) (int, error) {
	if _, err := f.File.Write(p); err != nil {
		f.failure.set(err)
	}
	return len(p), nil
}

type failStopFile struct {
	vfs.File
	failure *failure
}

func (f *failStopFile) Write(p []byte) (int, error) {
	n := 0 // bytes written so far: a full disk accepts only part of p
	err := f.failure.untilRoom(func() error {
		k, err := f.File.Write(p[n:])
		n += k
		return err
	})
	return n, err
}

func (f *failStopFile) WriteAt(p []byte, off int64) (int, error) {
	n := 0
	err := f.failure.untilRoom(func() error {
		k, err := f.File.WriteAt(p[n:], off+int64(n))
		n += k
		return err
	})
	return n, err
}

func (f *failStopFile) Sync() error {
	if err := f.failure.Err(); err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *failStopFile) SyncData() error {
	if err := f.failure.Err(); err != nil {
		return err
	}
	return f.File.SyncData()
}

func (f *failStopFile) SyncTo(length int64) (bool, error) {
	if err := f.failure.Err(); err != nil {
		return false, err
	}
	return f.File.SyncTo(length)
}
