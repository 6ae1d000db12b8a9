// Package tempfile creates temporary files that not even a crash leaves behind, where the
// system allows that.
package tempfile

import (
	"errors"
	"os"
)

// File is a file that is gone after Close.
type File struct {
	*os.File
	named bool // Windows cannot remove an open file
}

// New creates a file in TMPDIR. Its name starts with prefix, and is removed at once.
func New(prefix string) (*File, error) {
	file, err := os.CreateTemp("", prefix)
	if err != nil {
		return nil, err
	}
	return &File{file, os.Remove(file.Name()) != nil}, nil
}

// Close closes the file, and removes it if New could not.
func (f *File) Close() error {
	err := f.File.Close()
	if f.named {
		err = errors.Join(err, os.Remove(f.Name()))
	}
	return err
}
