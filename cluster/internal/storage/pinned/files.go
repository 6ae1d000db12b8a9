package pinned

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Files returns the operating system's file system, in which names in the directory stay in it.
func (d *Dir) Files() vfs.FS { return files{vfs.Default, d} }

type files struct {
	vfs.FS
	dir *Dir
}

// at calls op with the pinned path, and puts name back into its error. The error keeps its type.
func at[T any](f files, name string, op func(path string) (T, error)) (T, error) {
	path := f.dir.Path(name)
	result, err := op(path)
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Path == path {
		failed.Path = name
	}
	return result, err
}

func (f files) change(name string, op func(path string) error) error {
	_, err := at(f, name, func(path string) (struct{}, error) { return struct{}{}, op(path) })
	return err
}

func (f files) link(from, to string, op func(from, to string) error) error {
	err := op(f.dir.Path(from), f.dir.Path(to))
	if failed, ok := errors.AsType[*os.LinkError](err); ok {
		failed.Old, failed.New = from, to
	}
	return err
}

func (f files) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return at(f, name, func(path string) (vfs.File, error) { return f.FS.Create(path, c) })
}

func (f files) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return at(f, name, func(path string) (vfs.File, error) { return f.FS.Open(path, opts...) })
}

func (f files) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return at(f, name, func(path string) (vfs.File, error) { return f.FS.OpenReadWrite(path, c, opts...) })
}

func (f files) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if err := f.Rename(from, to); err != nil {
		return nil, err
	}
	return f.OpenReadWrite(to, c)
}

func (f files) MkdirAll(name string, perm os.FileMode) error {
	return f.change(name, func(path string) error { return f.FS.MkdirAll(path, perm) })
}

func (f files) OpenDir(name string) (vfs.File, error)  { return at(f, name, f.FS.OpenDir) }
func (f files) List(name string) ([]string, error)     { return at(f, name, f.FS.List) }
func (f files) Stat(name string) (vfs.FileInfo, error) { return at(f, name, f.FS.Stat) }
func (f files) Remove(name string) error               { return f.change(name, f.FS.Remove) }
func (f files) RemoveAll(name string) error            { return f.change(name, f.FS.RemoveAll) }
func (f files) Rename(from, to string) error           { return f.link(from, to, f.FS.Rename) }
func (f files) Link(from, to string) error             { return f.link(from, to, f.FS.Link) }
func (f files) Unwrap() vfs.FS                         { return f.FS }

func (f files) GetDiskUsage(name string) (vfs.DiskUsage, error) {
	return at(f, name, f.FS.GetDiskUsage)
}

// Lock uses the name as it is, because Pebble recognizes the locks of its own process by their
// names. It fails unless the name leads into the directory before and afterwards.
func (f files) Lock(name string) (io.Closer, error) {
	if err := f.dir.Check(); err != nil {
		return nil, &fs.PathError{Op: "lock", Path: name, Err: err}
	}
	lock, err := f.FS.Lock(name)
	if err != nil {
		return nil, err
	}
	if err := f.dir.Check(); err != nil {
		return nil, errors.Join(&fs.PathError{Op: "lock", Path: name, Err: err}, lock.Close())
	}
	return lock, nil
}
