package harness

import (
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A node reserves 16 MiB in a ballast file. If temporary directories are in memory, this takes longer than the
// rest of its start. No test in one process fills a real disk, so their ballast files stay empty.
func init() { vfs.Default = emptyBallastFS{vfs.Default} }

type emptyBallastFS struct{ vfs.FS }

func (f emptyBallastFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := f.FS.Create(name, category)
	if err == nil && filepath.Base(name) == "ballast" {
		file = emptyBallast{file}
	}
	return file, err
}

type emptyBallast struct{ vfs.File }

func (emptyBallast) Preallocate(offset, length int64) error { return nil }
