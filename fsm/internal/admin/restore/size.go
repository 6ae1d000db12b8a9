package restore

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/admin/backup"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// tombstoneBytes is the disk space of a tombstone without its key.
	tombstoneBytes = 10
	// Rows that a draft gets one by one take twice their space while a compaction copies them.
	compactionFactor = 2
)

// Size estimates how much disk space the state will take after a restore. That state consists of the backup's rows,
// plus the rows that the restore keeps from the cluster.
//
// Size reads the cluster's rows, because the size of the store's files would mislead. The files lack rows that are
// still in memory. They also do not show how many links the restore will replace with tombstones (rows that mark a
// link as deleted).
//
// For some tables, a restore merges the cluster's rows with the backup's. Size assumes that the cluster still has
// all of the backup's rows in such a table, and so adds only the amount by which the cluster's table is larger.
// That is accurate when a cluster restores its own backup, and also for a new cluster, whose tables are empty.
func Size(db *store.DB, b backup.Info) (int64, error) {
	view, err := db.View()
	if err != nil {
		return 0, err
	}
	defer view.Close()

	size := b.DiskSize
	for _, t := range schema.Tables() {
		added, err := addedBytes(view, t, backup.SizeOf(b, t))
		if err != nil {
			return 0, err
		}
		size += added
	}
	return size, nil
}

// addedBytes returns the disk space that the cluster's rows of a table add to those of the backup.
func addedBytes(view *store.View, t store.Table, backed backup.TableSize) (int64, error) {
	switch fate := schema.FateOf(t); {
	case fate == schema.Replaced, fate == schema.Dropped, t == store.VisitJournal:
		return 0, nil
	case t == store.Links:
		return addedTombstones(view, backed)
	case t == store.UsedKeys:
		return addedUsedKeys(view, backed)
	}

	own, err := measure(view, t, wholeRow)
	return max(own.DiskBytes-backed.DiskBytes, 0), err
}

// addedTombstones is addedBytes for the links. Each row that the backup lacks is a tombstone, or
// becomes one.
func addedTombstones(view *store.View, backed backup.TableSize) (int64, error) {
	keys, err := measure(view, store.Links, onlyKey)
	if err != nil || keys.Rows <= backed.Rows {
		return 0, err
	}

	each := keys.DiskBytes/keys.Rows + tombstoneBytes
	return compactionFactor * each * (keys.Rows - backed.Rows), nil
}

// addedUsedKeys is addedBytes for used_keys. Newer aliases stay, and all leases go to held_keys.
func addedUsedKeys(view *store.View, backed backup.TableSize) (int64, error) {
	all, err1 := measure(view, store.UsedKeys, wholeRow)
	leases, err2 := measure(view, store.UsedKeys, onlyLeases)
	added := max(all.DiskBytes-backed.DiskBytes, leases.DiskBytes)
	return compactionFactor * added, cmp.Or(err1, err2)
}

// A selection returns the part of a row's value that counts, and whether the row counts at all.
type selection func(key, value []byte) (part []byte, counts bool)

func wholeRow(_, value []byte) ([]byte, bool) { return value, true }

func onlyKey(_, _ []byte) ([]byte, bool) { return nil, true }

func onlyLeases(key, value []byte) ([]byte, bool) {
	_, row, _ := schema.UsedRow(key, value, true)
	return value, row.Purpose == pb.Purpose_LEASE
}

// measure returns the size of a selection from a table.
func measure(view *store.View, t store.Table, selected selection) (size backup.TableSize, err error) {
	var sizer store.Sizer
	var addErr error
	scanErr := view.Scan(t, nil, nil, func(key, value []byte) bool {
		if part, counts := selected(key, value); counts {
			size.Rows++
			addErr = sizer.Add(t, key, part)
		}
		return addErr == nil
	})

	size.DiskBytes, err = sizer.Finish()
	return size, cmp.Or(scanErr, addErr, err)
}
