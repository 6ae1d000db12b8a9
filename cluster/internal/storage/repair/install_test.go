package repair

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// The process ends at each operation in turn. The next call completes the switch, and keeps the old files.
func TestFinishAfterACrash(t *testing.T) {
	for step, done := 0, false; !done; step++ {
		files := vfs.NewMem()
		for dir, content := range map[string]string{
			"/d/raft": "old", "/d/snapshots": "old", "/d/repair.ready/new/raft": "new", "/d/repair.ready/new/snapshots": "new",
			"/d/state": "old", "/d/repair.ready/new/state": "new", "/d/damaged-1": "older", "/d/repair": "the admin's",
		} {
			if err := errors.Join(disk.MakeDir(files, dir), disk.ReplaceFile(files, dir+"/file", []byte(content))); err != nil {
				t.Fatal(err)
			}
		}
		count := 0
		_, err := Finish(errorfs.Wrap(files, errorfs.InjectorFunc(func(errorfs.Op) error {
			if count++; count > step {
				return errorfs.ErrInjected
			}
			return nil
		})), "/d")
		done = err == nil
		if _, err := Finish(files, "/d"); err != nil {
			t.Fatalf("step %d: %v", step, err)
		}
		for dir, want := range map[string]string{
			"state": "new", "damaged-2/state": "old",
			"raft": "new", "snapshots": "new", "damaged-2/raft": "old", "damaged-2/snapshots": "old", "damaged-1": "older", "repair": "the admin's",
		} {
			if got, err := disk.ReadFile(files, "/d/"+dir+"/file"); string(got) != want {
				t.Fatalf("step %d: %s has %q: %v; want %q", step, dir, got, err, want)
			}
		}
	}
}
