package store

import (
	"crypto/rand"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestClearFreesSpaceWithoutFurtherWrites(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		db := openFS(t, vfs.NewMem())
		defer db.Close()

		commit(t, db, 1, func(b *Batch) {
			value := make([]byte, 1000)
			for i := range uint64(10_000) {
				rand.Read(value)
				b.Put(Idempotency, key64(i), value)
			}
		})
		compact(t, db)
		size := func() uint64 { return check.Must(db.Stats()).DiskBytes }
		before := size()

		commit(t, db, 2, func(b *Batch) { b.Clear(Idempotency) })
		check.AwaitTrue(t, "the removal of files", func() bool { return size() < before/2 })
	})
}

// Commit sorts the writes of a large batch.
func TestClearKeepsItsPlaceInALargeBatch(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	commit(t, db, 1, func(b *Batch) {
		for i := range uint64(sortFrom) {
			b.Add(Idempotency, key64(i), nil)
		}
		b.Clear(Idempotency)
		b.Add(Idempotency, []byte("later"), nil)
	})

	var keys []string
	check.NoError(t, db.Scan(Idempotency, nil, nil, func(key, _ []byte) bool {
		keys = append(keys, string(key))
		return true
	}))
	check.DeepEqual(t, keys, []string{"later"})
}

func TestClearMakesATrackerLoseTrack(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	tracker, view, err := db.Track(Idempotency)
	check.NoError(t, err)
	defer tracker.Close()
	defer view.Close()

	commit(t, db, 1, func(b *Batch) {
		b.Clear(Idempotency)
		_, err = tracker.UpTo(b)
	})
	check.ErrorIs(t, err, ErrLostTrack)

	_, _, err = tracker.Next()
	check.ErrorIs(t, err, ErrLostTrack)
}
