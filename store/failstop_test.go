package store

import (
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A failed write to the manifest is recorded, but hidden from Pebble, which would retry the flush forever.
// Nothing else reaches the disk afterwards.
func TestManifestFailureIsKeptFromPebble(t *testing.T) {
	broken := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileWrite {
			return errorfs.ErrInjected
		}
		return nil
	}))
	f := &failStopFS{FS: broken, failure: newFailure("", func(error) bool { return false })}
	manifest, err := f.Create("MANIFEST-000001", vfs.WriteCategoryUnspecified)
	check.NoError(t, err)
	if n, err := manifest.Write([]byte("edit")); n != 4 || err != nil {
		t.Errorf("write: got %d, %v; want 4 and no error", n, err)
	}
	check.NoError(t, manifest.Sync())
	if !errors.Is(f.failure.Err(), ErrFailed) {
		t.Errorf("the failure is lost: got %v, want ErrFailed", f.failure.Err())
	}
	if _, err := f.Create("000002.sst", vfs.WriteCategoryUnspecified); !errors.Is(err, ErrFailed) {
		t.Errorf("a table is written after it: got %v, want ErrFailed", err)
	}
}
