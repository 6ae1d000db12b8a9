package store

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestNoFlushStartsDuringACommit(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		db := openFS(t, vfs.NewMem())
		defer db.Close()
		fill(t, db, 1, 10)
		s := db.current.Load()
		flushes := func() int64 {
			synctest.Wait()
			return asDB(s.pdb).Metrics().Flush.Count
		}
		before := flushes()

		s.flushes.committing.lock() // as a commit does
		go db.Flush()
		go fill(t, db, 11, 11)
		check.Equal(t, flushes(), before)
		check.Equal(t, db.Applied().Index, 10)

		s.flushes.committing.unlock()
		check.Equal(t, flushes(), before+1)
	})
}

// Pebble flushes a large batch during its own commit, so the store must count each such batch as large.
func TestPebbleFlushesOnlyLargeBatchesDuringTheirCommit(t *testing.T) {
	for _, valueBytes := range []int{0, 100, 10_000} {
		db := openFS(t, vfs.NewMem())
		s := db.current.Load()

		// Pebble takes the data of a batch that it flushes as a whole.
		for rows, isFlushed := 1, false; !isFlushed; rows += 1 + rows/8 {
			b := asDB(s.pdb).NewBatch()
			for i := range uint64(rows) {
				check.NoError(t, b.Set(rowKey(nil, Links, key64(i)), make([]byte, valueBytes), nil))
			}
			isGuarded := s.flushes.mayFlushDuring(b)

			check.NoError(t, s.apply(b))
			isFlushed = b.Empty()
			check.False(t, isFlushed && !isGuarded, "Pebble flushes a batch that holds no snapshot")
		}
		check.NoError(t, db.Close())
	}
}
