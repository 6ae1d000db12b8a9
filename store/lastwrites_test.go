package store

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// One bucket gets far more keys than it has slots, and enough keys that some share a tag.
func TestBoundIsNeverBelowTheLastWrite(t *testing.T) {
	for _, keys := range []uint64{8, 30, 1000} {
		r := rand.New(rand.NewPCG(keys, 1))
		table := make(lastWrites, 1)
		last := map[uint64]uint64{}

		for index := uint64(1); index <= 300; index++ {
			for range r.IntN(10) {
				id := r.Uint64N(keys)
				table.note(key64(id), index)
				last[id] = index
			}

			for id, written := range last {
				if bound := table.bound(key64(id)); bound < written {
					t.Fatalf("%d keys: key %d was written at %d, but its bound is %d", keys, id, written, bound)
				}
			}
		}
	}
}

func TestAFullBucketForgetsItsOldestWrite(t *testing.T) {
	table := make(lastWrites, 1)
	for id := uint64(1); id <= 8; id++ {
		table.note(key64(id), id)
	}

	for id := uint64(1); id <= 8; id++ {
		check.Equal(t, table.bound(key64(id)), id)
	}
	check.Equal(t, table.bound([]byte("never written")), 1)
}

func TestBoundHoldsWhileKeysLoseTheirSlots(t *testing.T) {
	const keys, writes = 8, 200_000
	table := make(lastWrites, 1)
	var noted atomic.Uint64

	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		for index := uint64(1); index <= writes; index++ {
			table.note(key64(index%keys), index)
			noted.Store(index)
		}
	})

	for index := noted.Load(); index < writes; index = noted.Load() {
		oldest := max(index, keys-2) - (keys - 2) // its key is the next to lose a slot
		if bound := table.bound(key64(oldest % keys)); bound < oldest {
			t.Fatalf("a key was written at %d, but its bound is %d", oldest, bound)
		}
	}
}

// A memtable of 1 MiB holds about 17,000 excluded keys.
func TestFewAbsentKeysLookWrittenBesideAFullMemTable(t *testing.T) {
	const rows = 17_000
	table := make(lastWrites, (1<<20)/memTableBytesPerBucket)
	for id := range uint64(rows) {
		table.note(key64(id), 1)
	}

	lookWritten := 0
	for id := range uint64(rows) {
		if table.bound(key64(rows+id)) > 0 {
			lookWritten++
		}
	}
	check.Less(t, lookWritten, rows/10)
}
