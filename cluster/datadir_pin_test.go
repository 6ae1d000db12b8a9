package cluster_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/pinned"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The other directory has the same folders, like a volume that is mounted late.
func TestANodeWritesNothingIntoADirectoryThatReplacesItsOwn(t *testing.T) {
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		t.Skip("without /proc, a node cannot write to a directory that has moved; package pinned tests that case")
	}

	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		n, dir, own := c.Node(c.WaitLeader()), c.Dir("n1"), filepath.Join(t.TempDir(), "own")
		folders := func(path string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.IsDir() {
				return err
			}
			return os.Mkdir(filepath.Join(dir, path), 0o700)
		}
		if err := errors.Join(os.Rename(dir, own), fs.WalkDir(os.DirFS(own), ".", folders)); err != nil {
			t.Fatal(err)
		}
		link := &pb.CreateLink{Alias: "late", Link: &pb.Link{Url: "https://a.example/"}}
		if err := errors.Join(n.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: link}})[0].Err, n.Snapshot()); err != nil {
			t.Fatal(err)
		}
		check.AwaitTrue(t, "the end of the node", func() bool { return errors.Is(c.Fatal("n1"), pinned.ErrReplaced) })
		c.Stop("n1")
		err := fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				t.Errorf("it wrote %s", path)
			}
			return err
		})
		if err := errors.Join(err, os.RemoveAll(dir), os.Rename(own, dir)); err != nil {
			t.Fatal(err)
		}
		if _, _, err := c.Restart("n1").Link(t.Context(), cluster.Linearizable, "late"); err != nil {
			t.Errorf("back in its own directory: %v", err)
		}
	})
}
