package identity

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// File is the identity of a data directory, which it keeps locked. It is safe for concurrent use.
type File struct {
	// Damage is why Open has ignored the history, or nil. The node can run without one.
	Damage error

	fs   vfs.FS
	dir  string
	lock io.Closer

	// writing is held during a write. It guards inNameFile, the content of that file.
	writing    sync.Mutex
	inNameFile history

	// mu is never held during a write, so a slow disk delays no handshake. dirty is set if history
	// differs from the files.
	mu      sync.Mutex
	history history
	dirty   bool
}

// Open locks a data directory and reads its identity. It creates both if there are none.
func Open(files vfs.FS, dir, node string) (*File, error) {
	if err := disk.MakeDir(files, dir); err != nil {
		return nil, fmt.Errorf("data directory: %w; create it, or choose another one", err)
	}
	lock, err := Lock(files, dir)
	if err != nil {
		return nil, err
	}

	f := &File{fs: files, dir: dir, lock: lock}
	if err := f.load(node); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return f, nil
}

// Lock keeps other processes out of a data directory.
func Lock(files vfs.FS, dir string) (io.Closer, error) {
	lock, err := files.Lock(filepath.Join(dir, "LOCK"))
	if errors.As(err, new(*fs.PathError)) {
		return nil, fmt.Errorf("data directory is not writable: %w; make it writable for the user that runs kgs, or choose another one", err)
	}

	// POSIX has these two errors for a lock that another process holds.
	if errno, ok := errors.AsType[syscall.Errno](err); ok && errno != syscall.EAGAIN && errno != syscall.EACCES {
		return nil, fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("data directory %s is in use by another process; stop that process, or choose another directory", dir)
	}
	return lock, nil
}

// load reads the identity, or gives a new directory its name. It completes a replacement that a
// crash has interrupted.
func (f *File) load(node string) (err error) {
	f.history, f.inNameFile, err = read(f.fs, f.dir)

	// One of the files may be missing, so the next Sync writes them.
	f.dirty = true
	if _, historyErr := readJSON[history](f.fs, f.dir, historyFile); errors.Is(historyErr, errDamaged) {
		f.Damage = historyErr
	}

	// Sync does not rewrite an unchanged NameFile. Force one write if the file has no checksum, as in older
	// releases. Without a checksum, a flipped bit would look like another id.
	if data, _ := disk.ReadFile(f.fs, filepath.Join(f.dir, NameFile)); !disk.HasChecksum(data) {
		f.inNameFile = history{}
	}

	switch {
	case errors.Is(err, fs.ErrNotExist):
		f.history.Name = Name{Node: node, Disk: RandomID()}
		f.inNameFile = f.history.essentials()
		return f.write(NameFile, f.inNameFile)
	case err != nil:
		return err
	case f.history.Node != node:
		return fmt.Errorf("data directory %s belongs to node %q, but this node is %q: correct the node id or the directory", f.dir, f.history.Node, node)
	}

	if next, ok := replacement(f.fs, f.dir); ok {
		return f.moveAside(next)
	}
	return nil
}

// update modifies the file's content with the given function, and writes the file. Other goroutines see the
// modification only once it is on disk. The write includes all earlier changes that were only in memory.
//
// The function is called twice: on a copy, which update writes to disk, and then on the content in memory.
// Replacing the content with the copy would lose any changes that other goroutines made during the write.
func (f *File) update(change func(*history) error) error {
	f.writing.Lock()
	defer f.writing.Unlock()

	f.mu.Lock()
	next := f.history
	next.Peers = maps.Clone(next.Peers)
	dirtyOnError := f.dirty
	f.dirty = false
	f.mu.Unlock()

	err := change(&next)
	if err == nil {
		// A write that fails may still have changed a file.
		dirtyOnError = true
		err = f.writeHistory(next)
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	if err != nil {
		f.dirty = f.dirty || dirtyOnError
		return err
	}
	f.inNameFile = next.essentials()
	return change(&f.history)
}

// writeHistory writes historyFile, and then NameFile if the name or the lineage has changed.
func (f *File) writeHistory(h history) error {
	if err := f.write(historyFile, h); err != nil {
		return err
	}
	if h.Name == f.inNameFile.Name && h.Lineage == f.inNameFile.Lineage {
		return nil
	}
	return f.write(NameFile, h.essentials())
}

// updateInMemory makes a change that the next Sync writes. change reports whether it has changed
// anything, and so does updateInMemory.
func (f *File) updateInMemory(change func(*history) bool) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	changed := change(&f.history)
	f.dirty = f.dirty || changed
	return changed
}

// Sync writes the changes that are only in memory.
func (f *File) Sync() error {
	if !f.isDirty() {
		return nil
	}
	return f.update(func(*history) error { return nil })
}

// isDirty waits for a write in progress, which has cleared dirty but may still fail.
func (f *File) isDirty() bool {
	f.writing.Lock()
	defer f.writing.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.dirty
}

// Close unlocks the directory. It does not call Sync.
func (f *File) Close() error { return f.lock.Close() }

// RandomID returns a new id for a cluster, a data directory or a restore.
func RandomID() string {
	var b [8]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}
