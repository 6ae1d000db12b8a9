package store

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Memtables take their memory from the block cache. If they take all of it, every lookup reads a whole filter.
func TestMemtablesLeaveRoomForBlocks(t *testing.T) {
	db := check.Must(Open(Options{Dir: "data", FS: vfs.NewMem(), CacheBytes: 8 << 20}))
	defer func() { check.NoError(t, db.Close()) }()
	value := make([]byte, 64<<10)
	rows := 3 * db.opts.MemTableBytes / uint64(len(value)) // memtables start small
	write := func() {
		for range rows {
			commit(t, db, db.Applied().Index+1, func(b *Batch) { b.Put(Links, []byte("large"), value) })
		}
		check.NoError(t, db.Flush())
	}
	wantHits := func(when string) {
		before := asCache(db.cache).Metrics().Hits
		for range 100 {
			_, _, err := db.Get(Meta, []byte("small"))
			check.NoError(t, err)
		}
		if hits := asCache(db.cache).Metrics().Hits - before; hits < 99 {
			t.Errorf("%s: %d hits in 100 lookups of one row, want at least 99", when, hits)
		}
	}
	commit(t, db, 1, func(b *Batch) { b.Put(Meta, []byte("small"), nil) })
	write()
	wantHits("after writes")

	d := draftOf(db, "a")
	check.NoError(t, db.Scan(Meta, nil, nil, func(_, _ []byte) bool { // a restore scans the state, which pins a memtable
		write()
		for range rows {
			d.Put(Links, []byte("large"), value)
		}
		check.NoError(t, d.Settle())
		wantHits("beside a draft")
		return false
	}))
	check.NoError(t, d.Close())
}

// Visits move links within lists all the time. Each flush has their deletions, and its files span other tables.
func TestMovedRowsDoNotRewriteTheLastLevel(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		db := check.Must(Open(Options{Dir: "data", FS: vfs.NewMem()}))
		defer func() { check.NoError(t, db.Close()) }()
		const links = 500
		move := func(round uint64) {
			commit(t, db, round, func(b *Batch) {
				for i := range uint64(links) {
					b.Delete(LinkLists, key64((round-1)*links+i))
					b.Put(LinkLists, key64(round*links+i), nil)
				}
			})
			check.NoError(t, db.Flush())
			synctest.Wait()
		}
		compactions := func() int64 { return asDB(db.current.Load().pdb).Metrics().Compact.Count }
		move(1)
		compact(t, db)
		synctest.Wait()
		before := compactions()
		move(2)
		move(3)
		if n := compactions() - before; n != 0 {
			t.Errorf("two flushes caused %d compactions, want 0", n)
		}
	})
}
