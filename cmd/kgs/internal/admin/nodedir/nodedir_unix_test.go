//go:build unix

package nodedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// write creates a file that everybody can read.
func write(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := errors.Join(os.WriteFile(path, []byte(content), 0o644), os.Chmod(path, 0o644)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestMakePrivate(t *testing.T) {
	dir := t.TempDir()
	state, notes, outside := write(t, dir, "state", ""), write(t, dir, "notes", ""), write(t, t.TempDir(), "file", "")
	if err := os.Symlink(outside, filepath.Join(dir, "raft")); err != nil {
		t.Fatal(err)
	}
	want := func(modes map[string]fs.FileMode) {
		t.Helper()
		if err := MakePrivate(dir); err != nil {
			t.Fatal(err)
		}
		for path, mode := range modes {
			if info, err := os.Stat(path); err != nil {
				t.Error(err)
			} else if info.Mode() != mode {
				t.Errorf("%s: %v, want %v", path, info.Mode(), mode)
			}
		}
	}
	want(map[string]fs.FileMode{state: 0o644}) // without a node, the files are somebody else's

	identity, later := write(t, dir, identityFile, ""), filepath.Join(dir, "later")
	if err := os.WriteFile(later, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	want(map[string]fs.FileMode{state: 0o600, identity: 0o600, later: 0o600, notes: 0o644, outside: 0o644})
}

func TestHasNode(t *testing.T) {
	dir := t.TempDir()
	if HasNode(dir) {
		t.Error("an empty directory has a node")
	}

	write(t, dir, identityFile, `{"node":"n2`)
	if !HasNode(dir) {
		t.Error("a directory with a damaged identity has no node")
	}
}

func TestPIDFile(t *testing.T) {
	dir := t.TempDir()
	path := write(t, dir, pidFile, "the longer pid of a crash\n")
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	if err := WritePID(root); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); string(got) != strconv.Itoa(os.Getpid())+"\n" {
		t.Errorf("got %q, %v; want a line with the pid %d", got, err, os.Getpid())
	}
	if err := errors.Join(RemovePID(root), RemovePID(root)); err != nil {
		t.Error(err)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left: got %v, %v; want len(left) = 0 and no error", left, err)
	}
}
