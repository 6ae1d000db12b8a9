package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Memtables take their memory from the block cache. If they take all of it, every lookup reads a whole filter.
func TestMemtablesLeaveRoomForBlocks(t *testing.T) {
	db := must(Open(Options{Dir: "data", FS: vfs.NewMem(), CacheBytes: 8 << 20}))
	defer func() { check(t, db.Close()) }()
	value := make([]byte, 64<<10)
	rows := 3 * db.opts.MemTableBytes / uint64(len(value)) // memtables start small
	write := func() {
		for range rows {
			commit(t, db, db.Applied().Index+1, func(b *Batch) { b.Put(Links, []byte("large"), value) })
		}
		check(t, db.Flush())
	}
	wantHits := func(when string) {
		before := asCache(db.cache).Metrics().Hits
		for range 100 {
			_, _, err := db.Get(Meta, []byte("small"))
			check(t, err)
		}
		if hits := asCache(db.cache).Metrics().Hits - before; hits < 99 {
			t.Errorf("%s: %d hits in 100 lookups of one row", when, hits)
		}
	}
	commit(t, db, 1, func(b *Batch) { b.Put(Meta, []byte("small"), nil) })
	write()
	wantHits("after writes")

	d := draftOf(db, "a")
	check(t, db.Scan(Meta, nil, nil, func(_, _ []byte) bool { // a restore scans the state, which pins a memtable
		write()
		for range rows {
			d.Put(Links, []byte("large"), value)
		}
		check(t, d.Settle())
		wantHits("beside a draft")
		return false
	}))
	check(t, d.Close())
}
