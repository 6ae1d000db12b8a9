package restore

import (
	"github.com/kgs-cluster/kgs/fsm/internal/admin/backup"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/store"
)

// tombstoneBytes is the disk space of a lost link's tombstone, with the copy that a compaction makes.
const tombstoneBytes = 40

// Size estimates the disk space of the state after a restore: the rows of the backup, and those that
// the cluster adds. links is the number of links that the cluster has now.
func Size(db *store.DB, links uint64, b backup.Info) (int64, error) {
	lost := links - min(links, b.Header.Links)
	size := b.DiskSize + int64(lost)*tombstoneBytes

	for _, t := range schema.Tables() {
		if fate := schema.FateOf(t); fate.InBackup() || fate == schema.Dropped {
			continue
		}

		kept, err := db.TableBytes(t)
		if err != nil {
			return 0, err
		}
		size += kept
	}
	return size, nil
}
