// Package pinned makes a process keep using the directory that it opened, even if somebody later mounts,
// renames or links another directory at the same path. For example, a node starts before its volume is
// mounted, and so opens an empty directory. Without this package, the node would write the files of its empty
// state into the volume once the volume is mounted.
//
// On Linux, the package resolves paths through /proc/self/fd, which leads to the open directory itself. This
// also works for libraries that accept only a path, and costs nothing once a file is open. Without /proc,
// Path instead checks at each call that the directory is still the same. That check misses a change between
// the call and the use of the returned path.
package pinned

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// ErrReplaced means that the path no longer leads to the directory.
var ErrReplaced = errors.New("was moved, deleted or mounted over while this process used it")

// watchInterval is how often Watch checks the path.
const watchInterval = 500 * time.Millisecond

// Dir is an open directory. It is safe for concurrent use. A nil Dir pins nothing.
type Dir struct {
	path   string // as the user gave it
	abs    string // differs in effect if something is mounted over the working directory
	handle string // a path that always leads to the directory; "" if the system has none
	file   *os.File
	info   fs.FileInfo
	closed atomic.Bool
}

// Open pins an existing directory.
func Open(path string) (*Dir, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}

	d := &Dir{path: filepath.Clean(path), file: file}
	if d.info, err = file.Stat(); err != nil {
		return nil, errors.Join(err, file.Close())
	}

	d.abs, err = filepath.Abs(path)
	if err != nil || !d.isAt(d.abs) {
		d.abs = d.path
	}
	if handle := fmt.Sprintf("/proc/self/fd/%d", file.Fd()); d.isAt(handle + "/.") {
		d.handle = handle
	}

	return d, nil
}

func (d *Dir) isAt(path string) bool {
	info, err := os.Stat(path)
	return err == nil && os.SameFile(info, d.info)
}

// Path translates name, a path inside the directory, into a path that leads to the opened directory even if
// another directory has since taken its place. For example, after Open("/data") on Linux, "/data/raft" becomes
// "/proc/self/fd/7/raft". A name outside the directory is returned unchanged. The result is valid until Close.
func (d *Dir) Path(name string) string {
	if d == nil {
		return name
	}

	rel, err := filepath.Rel(d.path, name)
	switch {
	case err != nil || !filepath.IsLocal(rel):
		return name
	case d.closed.Load(), d.handle == "" && d.Check() != nil:
		return os.DevNull + "/" + rel // nothing can be created there
	case d.handle == "":
		return name
	}

	return d.handle + "/" + rel
}

// Check returns ErrReplaced if the path leads elsewhere now. Other errors of the file system
// prove nothing.
func (d *Dir) Check() error {
	if d == nil {
		return nil
	}
	info, err := os.Stat(d.abs)
	if err == nil && !os.SameFile(info, d.info) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("data directory %s %w; its data is in the directory that it opened, not in the one that is there now: "+
			"make sure that the right one is there, and start kgs again", d.path, ErrReplaced)
	}
	return nil
}

// Watch returns the first error of Check, or nil when ctx ends.
func (d *Dir) Watch(ctx context.Context) error {
	if d == nil {
		return nil
	}
	for range pace.Ticks(ctx, watchInterval) {
		if err := d.Check(); err != nil {
			return err
		}
	}
	return nil
}

// Explain returns err with the user's path in the place of those that Path has returned.
func (d *Dir) Explain(err error) error {
	if d == nil || d.handle == "" || err == nil {
		return err
	}
	text := regexp.MustCompile(d.handle+`\b`).ReplaceAllLiteralString(err.Error(), d.path)
	if text == err.Error() {
		return err
	}
	return explained{text, err}
}

type explained struct {
	text string
	err  error
}

func (e explained) Error() string { return e.text }
func (e explained) Unwrap() error { return e.err }

// Close releases the directory.
func (d *Dir) Close() error {
	if d == nil || d.closed.Swap(true) {
		return nil
	}
	return d.file.Close()
}
