package datadir

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// A write to the log that hangs may take effect after the node has closed. So nobody may use the directory until
// this process has ended.
func TestDirectoryStaysLockedWhileTheLogHangs(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		files := vfs.NewMem()
		id, err := identity.Open(files, "n1", "n1")
		if err != nil {
			t.Fatal(err)
		}
		d := Dir{ID: id, endLogs: func() error {
			if hangs {
				return raftlog.ErrStalled
			}
			return nil
		}}
		if err := d.Close(); (err != nil) != hangs {
			t.Errorf("Close = %v, want an error: %t", err, hangs)
		}
		if _, err := identity.Open(files, "n1", "n1"); (err != nil) != hangs {
			t.Errorf("the log hangs: %t, another node opens the directory: %v", hangs, err)
		}
	}
}
