package harness

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// files maps the paths in a directory to their contents. The path of a directory ends with a
// separator and has no contents.
type files map[string][]byte

// remains reads a data directory to which a dying node may still write. It reads until two results are equal:
// the directory then had this state at one moment, as after kill -9.
func remains(dir string) (files, error) {
	before, err := read(dir)
	for err == nil {
		var now files
		if now, err = read(dir); err == nil && maps.EqualFunc(before, now, bytes.Equal) {
			return now, nil
		}
		before = now
	}
	return nil, err
}

func read(dir string) (files, error) {
	all := files{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			all[path+string(filepath.Separator)] = nil
		} else if err == nil {
			all[path], err = os.ReadFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // deleted while reading: either the next read differs, or the file did not matter
		}
		return err
	})
	return all, err
}

// replace replaces the contents of dir with the files.
func (f files) replace(dir string) error {
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	for _, path := range slices.Sorted(maps.Keys(f)) { // a directory is created before its contents
		var err error
		if path[len(path)-1] == filepath.Separator {
			err = os.MkdirAll(path, 0o750)
		} else {
			err = os.WriteFile(path, f[path], 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
