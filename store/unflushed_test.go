package store

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestLookupsOfRecordsSeeTheLastWrite(t *testing.T) { checkLastWrites(t, Idempotency) }

func TestProbesSeeTheLastWrite(t *testing.T) { checkLastWrites(t, Links) }

// checkLastWrites writes a few rows again and again, so the files nearly always have an outdated one.
// Now and then, the log advances so far that the table is no longer watched.
func checkLastWrites(t *testing.T, table Table) {
	const records = 8
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	r := rand.New(rand.NewPCG(1, 2))
	committed := map[uint64]string{}
	for step := range 400 {
		b := db.NewBatch()
		defer b.Close() // or db.Close would wait for it after a failure

		open := maps.Clone(committed)
		for range 1 + r.IntN(3) {
			if r.IntN(8) == 0 {
				b.EndEntry(b.Applied().Index+watchedEntries, 1)
			}

			id := r.Uint64N(records)
			switch n := r.IntN(20); {
			case n == 0:
				b.Clear(table)
				clear(open)
			case n < 3:
				check.NoError(t, db.Flush())
			case n < 8:
				b.Delete(table, key64(id))
				delete(open, id)
			case n < 14:
				open[id] = fmt.Sprint("put ", step)
				b.Put(table, key64(id), []byte(open[id]))
			default:
				open[id] = fmt.Sprint("add ", step)
				b.Add(table, key64(id), []byte(open[id]))
			}
			b.EndEntry(b.Applied().Index+1+r.Uint64N(2), 1)

			for id := range uint64(records) {
				inBatch, _ := b.Probe(table, key64(id))
				inDB, _, err := db.Get(table, key64(id))
				check.NoError(t, err)
				check.Equal(t, string(inBatch), open[id])
				check.Equal(t, string(inDB), committed[id])
			}
		}

		if r.IntN(5) > 0 {
			check.NoError(t, b.Commit())
			committed = open
		}
		b.Close()

		if r.IntN(40) == 0 {
			check.Must(db.Restore(bytes.NewReader(streamOf(t, db))))
		}
	}
}

func TestReadersSeeRecordsDuringFlushes(t *testing.T) {
	const entries = 300
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	var reader sync.WaitGroup
	defer reader.Wait()
	committed := make(chan uint64, entries)
	defer close(committed)

	reader.Go(func() {
		for index := range committed {
			for id := index / 2; id < index; id++ {
				if _, found, err := db.Get(Idempotency, key64(id+1)); !found {
					t.Errorf("after entry %d, record %d is missing (%v)", index, id+1, err)
					return
				}
			}
		}
	})

	large := make([]byte, 8<<10) // fills a memtable every few entries
	for index := uint64(1); index <= entries; index++ {
		commit(t, db, index, func(b *Batch) {
			b.Add(Idempotency, key64(index), nil)
			b.Put(Meta, nil, large)
		})
		committed <- index
	}
}

func TestMostLookupsOfRecordsSkipTheMemTables(t *testing.T) {
	const records = 500
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	skipping := func(from uint64) (n int) {
		db.NewBatch().Close()
		for id := from; id < from+records; id++ {
			if db.current.Load().lookupOf(Idempotency, key64(id)).skipMemTables {
				n++
			}
		}
		return n
	}

	commit(t, db, 1, func(b *Batch) {
		for id := range uint64(records) {
			b.Add(Idempotency, key64(id), nil)
		}
	})
	check.Equal(t, skipping(0), 0)
	check.Greater(t, skipping(records), records*85/100)

	check.NoError(t, db.Flush())
	check.AwaitTrue(t, "flushed records are read from files", func() bool { return skipping(0) == records })
}

func TestProbesOfTwoTablesKeepTheirFilesOpen(t *testing.T) {
	const rows = 100
	tables := []Table{Links, Idempotency}
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	// Each table gets a file of its own, whose range includes all probed keys.
	for i, table := range tables {
		commit(t, db, uint64(i+1), func(b *Batch) {
			b.Put(table, key64(0), nil)
			b.Put(table, key64(rows+1), nil)
		})
		check.NoError(t, db.Flush())
	}

	check.AwaitTrue(t, "the flushes are known", func() bool {
		db.NewBatch().Close()
		return db.current.Load().unflushed.flushed.Load() == uint64(len(tables))
	})

	blocksRead := func(probe func(b *Batch)) uint64 {
		b := db.NewBatch()
		defer b.Close()

		before := check.Must(db.Stats())
		probe(b)
		after := check.Must(db.Stats())
		return after.BlockHits + after.BlockMisses - before.BlockHits - before.BlockMisses
	}

	tableByTable := blocksRead(func(b *Batch) {
		for i := range uint64(2 * rows) {
			b.Probe(tables[i/rows], key64(1+i%rows))
		}
	})
	inTurns := blocksRead(func(b *Batch) {
		for i := range uint64(2 * rows) {
			b.Probe(tables[i%2], key64(1+i/2))
		}
	})
	check.Greater(t, tableByTable+rows/2, inTurns) // Pebble reads a few blocks in the background
}

// The iterators of one batch are opened before and after flushes, so they see different files.
func TestProbesOfSeveralTablesSeeTheLastWrite(t *testing.T) {
	type row struct {
		table Table
		id    uint64
	}
	tables := []Table{Keyspaces, UsedKeys, Links, Idempotency, lastTable}
	db := openFS(t, vfs.NewMem())
	defer func() { check.NoError(t, db.Close()) }() // Pebble reports leaked iterators

	r := rand.New(rand.NewPCG(3, 4))
	committed := map[row]string{}
	for step := range 300 {
		b := db.NewBatch()
		defer b.Close()

		open := maps.Clone(committed)
		for op := range 40 {
			at := row{tables[r.IntN(len(tables))], r.Uint64N(16)}
			switch n := r.IntN(200); {
			case n == 0:
				b.Clear(at.table)
				maps.DeleteFunc(open, func(k row, _ string) bool { return k.table == at.table })
			case n < 6:
				check.NoError(t, db.Flush())
			case n < 16:
				b.Delete(at.table, key64(at.id))
				delete(open, at)
			case n < 36:
				open[at] = fmt.Sprint(step, "/", op)
				b.Add(at.table, key64(at.id), []byte(open[at]))
			default:
				value, _ := b.Probe(at.table, key64(at.id))
				check.Equal(t, string(value), open[at])
			}
			b.EndEntry(b.Applied().Index+1, 1)
		}

		for _, unknown := range []Table{lastTable + 1, 255} {
			_, found := b.Probe(unknown, key64(0))
			check.Equal(t, found, false)
		}
		if r.IntN(5) > 0 {
			check.NoError(t, b.Commit())
			committed = open
		}
		b.Close()
	}
}

func TestATableIsOnlyWatchedWhileItIsProbed(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()
	skipsMemTables := func() bool { return db.current.Load().unflushed.filesSuffice(Links, []byte("absent")) }

	commit(t, db, 1, func(b *Batch) {
		b.Probe(Links, key64(1))
		b.Add(Links, key64(1), nil)
	})
	commit(t, db, watchedEntries, func(b *Batch) { b.Add(Links, key64(2), nil) })
	check.Equal(t, skipsMemTables(), true)

	commit(t, db, watchedEntries+1, func(b *Batch) { b.Add(Links, key64(3), nil) })
	check.Equal(t, skipsMemTables(), false)
}

// A Draft does not note its writes, so they must be in files when it becomes the state.
func TestLookupsSeeTheRecordsOfADraft(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()

	draft := check.Must(db.NewDraft(func(func(Table, []byte, []byte) error) error { return nil }))
	defer draft.Close()
	draft.Put(Idempotency, key64(1), []byte("kept"))

	b := db.NewBatch()
	defer b.Close()
	check.NoError(t, b.Switch(1, 1, draft))

	value, _, err := db.Get(Idempotency, key64(1))
	check.NoError(t, err)
	check.Equal(t, string(value), "kept")
}
