package store

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// The sort before a commit keeps the order of the writes to each row.
func TestLargeBatchesKeepTheLastWrite(t *testing.T) {
	db, random := openFS(t, vfs.NewMem()), rand.New(rand.NewPCG(1, 2))
	defer db.Close()
	b, want := db.NewBatch(), map[string]string{}
	defer b.Close()
	for i := range 3000 {
		key := []string{"", "a long common start "}[i%2] + fmt.Sprint(random.IntN(300))
		value := fmt.Sprint(i)
		switch _, written := want[key]; {
		case !written:
			b.Add(Links, []byte(key), []byte(value))
		case random.IntN(2) == 0:
			b.Put(Links, []byte(key), []byte(value))
		default:
			b.Delete(Links, []byte(key))
			value = ""
		}
		want[key] = value
	}
	b.EndEntry(1, 1)
	if b.Commit() != nil {
		t.Fatal(b.Err())
	}
	for key, value := range want {
		if got, ok, err := db.Get(Links, []byte(key)); string(got) != value || ok != (value != "") || err != nil {
			t.Errorf("%q: %q %v %v, want %q", key, got, ok, err, value)
		}
	}
}

func TestWritesAreSortedByTheirWholeKey(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	writes, order := make([]rowWrite, 500), make([]uint64, 500)
	for i := range writes {
		writes[i].key, order[i] = fmt.Appendf(nil, "%d the same millisecond %d", i%3, random.Uint32()), uint64(i)
	}
	sortWrites(writes, order, 0)
	if !slices.IsSortedFunc(order, func(a, b uint64) int {
		return bytes.Compare(writes[a&sortIndexMask].key, writes[b&sortIndexMask].key)
	}) {
		t.Error("the writes are not sorted")
	}
}

// Aliases and counts of tags look up other rows in a table with added ones.
func TestOnlyALookupOfAnAddedRowIndexesIt(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()
	b := db.NewBatch()
	defer b.Close()
	for _, key := range []string{"a", "b"} {
		if b.Has(Links, []byte(key)) || b.indexed {
			t.Fatalf("before %q is added", key)
		}
		b.Add(Links, []byte(key), nil)
	}
	if !b.Has(Links, []byte("b")) {
		t.Error("an added row is missing")
	}
}

func TestOnlyAScanThatReachesAddedRowsIndexesThem(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	commit(t, db, 1, func(b *Batch) {
		keysBelow := func(to string) (keys string) {
			b.Scan(Links, nil, []byte(to), func(key, _ []byte) bool {
				keys += string(key)
				return true
			})
			return keys
		}
		for _, key := range []string{"d", "b", "c"} {
			b.Add(Links, []byte(key), nil)
		}

		check.Equal(t, keysBelow("b"), "")
		check.False(t, b.indexed, "the added rows are indexed")
		check.Equal(t, keysBelow("c"), "b")
	})
}
