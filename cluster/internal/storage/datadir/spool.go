package datadir

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/fsm"
)

// Spool is a temporary file that holds an uploaded backup.
type Spool struct {
	fs   vfs.FS
	path string
	room func(int64) error
	size int64
}

const spoolPrefix = "restore-"

// NewSpool returns a spool whose file does not exist yet.
func (d *Dir) NewSpool() *Spool {
	return &Spool{fs: d.cfg.Files, path: d.Path(spoolPrefix + rand.Text()), room: d.Disk.RoomFor}
}

// Size returns the number of bytes in the file.
func (s *Spool) Size() int64 { return s.size }

// Fill copies the backup to the file and verifies it. It stops before the disk is full.
func (s *Spool) Fill(r io.Reader) (fsm.Backup, error) {
	f, err := s.fs.Create(s.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fsm.Backup{}, err
	}
	backup, err := fsm.VerifyBackup(io.TeeReader(r, spoolWriter{s, f}))
	return backup, errors.Join(err, f.Close())
}

type spoolWriter struct {
	*Spool
	file vfs.File
}

func (w spoolWriter) Write(p []byte) (int, error) {
	if err := w.room(int64(len(p))); err != nil {
		return 0, err
	}
	w.size += int64(len(p))

	// Unlike an io.Writer, a vfs.File may modify the slice, which the verifier has yet to read.
	return w.file.Write(bytes.Clone(p))
}

// Part reads a part of the file into a new buffer: an earlier attempt may still be sending the
// last one.
func (s *Spool) Part(number uint64, size int64) ([]byte, error) {
	f, err := s.fs.Open(s.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	from := int64(number) * size
	data := make([]byte, min(size, s.size-from))
	_, err = io.ReadFull(io.NewSectionReader(f, from, size), data)
	return data, err
}

// Remove removes the file. If that fails, the next start removes it.
func (s *Spool) Remove() { _ = s.fs.Remove(s.path) }

// removeSpools removes the spools that a crash has left.
func (d *Dir) removeSpools() error {
	names, err := d.cfg.Files.List(d.cfg.Path)
	for _, name := range names {
		if strings.HasPrefix(name, spoolPrefix) {
			err = errors.Join(err, d.cfg.Files.Remove(d.Path(name)))
		}
	}
	return err
}
