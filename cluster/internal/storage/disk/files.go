package disk

import (
	"bytes"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ReplaceFile replaces a file by rename and syncs it, so that a crash leaves either the old or
// the new content.
func ReplaceFile(fs vfs.FS, path string, data []byte) error {
	tmp := path + ".tmp"
	f, err := fs.Create(tmp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}

	_, err = f.Write(data)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return err
	}
	if err := fs.Rename(tmp, path); err != nil {
		return err
	}
	return SyncDir(fs, fs.PathDir(path))
}

// MakeDir creates a directory that survives a power loss: it also syncs the directory entry,
// and creates missing parents in the same way.
func MakeDir(fs vfs.FS, dir string) error {
	above := fs.PathDir(dir)
	_, err := fs.Stat(dir)
	known := err == nil
	if !known && above != dir {
		if _, err := fs.Stat(above); err != nil {
			if err := MakeDir(fs, above); err != nil {
				return err
			}
		}
	}

	if err := fs.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	if err := SyncDir(fs, above); err != nil && !known { // the parent of an existing directory may not be accessible
		return err
	}
	return nil
}

// SyncDir syncs a directory, so that files created, renamed or removed in it stay so after a
// crash.
func SyncDir(fs vfs.FS, dir string) error {
	d, err := fs.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// ReadFile returns the content of a file.
func ReadFile(fs vfs.FS, path string) ([]byte, error) {
	f, err := fs.Open(path)
	if err != nil {
		return nil, err
	}
	var data bytes.Buffer
	if info, err := f.Stat(); err == nil {
		data.Grow(int(info.Size()) + bytes.MinRead) // read without copies
	}
	_, err = data.ReadFrom(f)
	return data.Bytes(), errors.Join(err, f.Close())
}

// Size returns the size of a file, or of all files below a directory. It skips those that it
// cannot read, because they may just have been deleted.
func Size(fs vfs.FS, path string) (bytes int64) {
	info, err := fs.Stat(path)
	if err != nil {
		return 0
	}
	if !info.IsDir() {
		return info.Size()
	}
	names, _ := fs.List(path)
	for _, name := range names {
		bytes += Size(fs, fs.PathJoin(path, name))
	}
	return bytes
}
