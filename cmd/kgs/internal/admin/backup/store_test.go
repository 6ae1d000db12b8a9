package backup

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestNewDirectoriesAreSynced(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "backups", "kgs")
	var durable []string
	for range 2 { // the second call has nothing to sync
		err := makeDir(dir, func(parent string) error {
			entries, err := os.ReadDir(parent)
			for _, entry := range entries {
				durable = append(durable, entry.Name())
			}
			return err
		})
		if want := []string{"backups", "kgs"}; err != nil || !slices.Equal(durable, want) {
			t.Fatalf("synced %q: %v; want %q and no error", durable, err, want)
		}
	}
}
