package pinned

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func names(t *testing.T, dir string) []string {
	t.Helper()
	found, err := vfs.Default.List(dir)
	check.NoError(t, err)
	slices.Sort(found)
	return found
}

// writeAll uses every operation that changes a directory.
func writeAll(files vfs.FS, dir string) (err error) {
	in := func(name string) string { return filepath.Join(dir, name) }
	closed := func(f vfs.File, err error) error {
		if err != nil {
			return err
		}
		return f.Close()
	}
	return errors.Join(
		closed(files.Create(in("a"), "")), closed(files.OpenReadWrite(in("b"), "")), closed(files.ReuseForWrite(in("b"), in("c"), "")),
		files.Link(in("a"), in("d")), files.Rename(in("d"), in("e")), files.MkdirAll(in("f/g"), 0o700),
		files.Remove(in("old")), files.RemoveAll(in("older")), closed(files.OpenDir(dir)),
	)
}

// Somebody mounts a volume over the data directory of a running node. The node writes only to the directory that it
// opened, and exits.
func TestWritesStayInTheDirectory(t *testing.T) {
	for _, how := range []string{"rename", "link", "rename without /proc"} {
		t.Run(how, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for _, dir := range []string{"own", "volume"} {
				check.NoError(t, os.MkdirAll(dir+"/old", 0o700), os.MkdirAll(dir+"/older", 0o700))
			}
			volume := "data"
			if how == "link" {
				check.NoError(t, os.Symlink("own", "data"))
			} else {
				check.NoError(t, os.Rename("own", "data"))
			}
			d, err := Open("./data/")
			check.NoError(t, err, d.Check())
			defer d.Close()
			if strings.HasSuffix(how, "/proc") {
				d.handle = ""
			}
			if how == "link" {
				volume = "volume"
				check.NoError(t, os.Remove("data"), os.Symlink("volume", "data"))
			} else {
				check.NoError(t, os.Rename("data", "own"), os.Rename("volume", "data"))
			}
			err = writeAll(d.Files(), "data")
			if d.handle != "" {
				if got, want := names(t, "own"), []string{"a", "c", "e", "f"}; err != nil || !slices.Equal(got, want) {
					t.Errorf("its own directory has %v: %v; want %v and no error", got, err, want)
				}
			}
			if _, err := d.Files().Lock("data/LOCK"); !errors.Is(err, ErrReplaced) {
				t.Errorf("lock: got %v, want ErrReplaced", err)
			}
			if got, want := names(t, volume), []string{"old", "older"}; !slices.Equal(got, want) {
				t.Errorf("the volume has %v, want %v", got, want)
			}
		})
	}
}

func TestErrorsNameTheUsersPath(t *testing.T) {
	dir := t.TempDir()
	d, err := Open(dir)
	check.NoError(t, err)
	defer d.Close()
	missing := filepath.Join(dir, "missing")
	_, opened := d.Files().Open(missing)
	_, direct := os.Open(d.Path(missing))
	for _, err := range []error{opened, d.Explain(direct), d.Files().Rename(missing, missing+"2")} {
		if !errors.Is(err, fs.ErrNotExist) ||
			!strings.Contains(err.Error(), missing) ||
			strings.Contains(err.Error(), "/proc/") {
			t.Errorf(`got %v, want ErrNotExist with %q and without "/proc/"`, err, missing)
		}
	}
}

// The number of the descriptor may belong to another directory by then.
func TestNothingIsWrittenAfterClose(t *testing.T) {
	first, second := t.TempDir(), t.TempDir()
	d, err := Open(first)
	check.NoError(t, err, d.Close())
	next, err := Open(second)
	check.NoError(t, err)
	defer next.Close()
	if err := writeAll(d.Files(), first); !errors.Is(err, syscall.ENOTDIR) ||
		len(names(t, first))+len(names(t, second)) > 0 {
		t.Errorf("got %v and the files %v and %v, want ENOTDIR and no files",
			err, names(t, first), names(t, second))
	}
}
