package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// testLog logs messages to the test until it ends.
type testLog struct {
	mu sync.Mutex
	tb testing.TB
}

func (l *testLog) Infof(f string, a ...any)  { l.logf(f, a...) }
func (l *testLog) Errorf(f string, a ...any) { l.logf(f, a...) }

func (l *testLog) logf(f string, a ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tb != nil {
		l.tb.Logf(f, a...)
	}
}

func newTestLog(tb testing.TB) *testLog {
	l := &testLog{tb: tb}
	tb.Cleanup(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.tb = nil
	})
	return l
}

// smallOptions keep memory low, because a test may open hundreds of stores.
func smallOptions(fs vfs.FS) Options {
	return Options{Dir: "data", FS: fs, CacheBytes: 1 << 20, MemTableBytes: 256 << 10}
}

// orShort returns full, or short under -short, which the slow runs with the race detector use.
func orShort[T any](full, short T) T {
	if testing.Short() {
		return short
	}
	return full
}

type fataler interface {
	Helper()
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

func openFS(t fataler, fs vfs.FS) *DB {
	t.Helper()
	db, err := Open(smallOptions(fs))
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// commit commits one entry in its own batch.
func commit(t fataler, db *DB, index uint64, fn func(b *Batch)) {
	t.Helper()
	b := db.NewBatch()
	defer b.Close()
	fn(b)
	b.EndEntry(index, 1)
	check.NoError(t, b.Commit())
}

// fillEntry writes entry i of a test history: a new row, an overwritten row, a deleted row and a counter.
func fillEntry(b *Batch, i uint64) { fillEntryAnd(b, i, func() {}) }

// fillEntryAnd is fillEntry with a call of read between the writes.
func fillEntryAnd(b *Batch, i uint64, read func()) {
	b.Add(Requests, key64(2*i), key64(i))
	read()
	b.Put(Links, key64(i), fmt.Appendf(nil, "link %d %0*d", i, int(i%97), 7))
	b.Put(UsedKeys, key64(i%10), key64(i))
	b.Delete(Links, key64(i/2))
	b.Delete(Requests, key64(2*(i/2)))
	b.Add(Requests, key64(2*i+1), nil)
	read()
	b.Put(Meta, []byte("count"), key64(i))
}

func fill(t fataler, db *DB, from, to uint64) {
	t.Helper()
	for i := from; i <= to; i++ {
		commit(t, db, i, func(b *Batch) { fillEntry(b, i) })
	}
}

// compact moves everything to the last level, so that Pebble has no background work left.
func compact(t testing.TB, db *DB) {
	t.Helper()
	check.NoError(t, db.Flush())
	check.NoError(t, asDB(db.current.Load().pdb).Compact(t.Context(), []byte{0}, []byte{0xff}, false))
}

func key64(i uint64) []byte { return binary.BigEndian.AppendUint64(nil, i) }

func digestOf(t fataler, db *DB) (Applied, [32]byte) {
	t.Helper()
	v, err := db.View()
	check.NoError(t, err)
	defer func() { check.NoError(t, v.Close()) }()
	d, err := v.Digest()
	check.NoError(t, err)
	if v.Applied() != db.Applied() {
		t.Fatalf("view at %+v, db at %+v", v.Applied(), db.Applied())
	}
	return v.Applied(), d
}

func streamOf(t fataler, db *DB) []byte {
	t.Helper()
	v, err := db.View()
	check.NoError(t, err)
	defer func() { check.NoError(t, v.Close()) }()
	var buf bytes.Buffer
	n, err := v.WriteTo(&buf)
	check.NoError(t, err)
	size, err := v.StreamSize()
	check.NoError(t, err)
	if n != size || n != int64(buf.Len()) {
		t.Fatalf("StreamSize %d, WriteTo %d, written %d", size, n, buf.Len())
	}
	return buf.Bytes()
}

// files returns the sorted names in the data directory, without the lock.
func files(t fataler, fs vfs.FS) []string {
	t.Helper()
	names, err := fs.List("data")
	check.NoError(t, err)
	names = slices.DeleteFunc(names, func(s string) bool { return s == lockName })
	slices.Sort(names)
	return names
}

// model is a state as a map from on-disk keys to values.
type model map[string]string

func (m model) clone() model { return maps.Clone(m) }

// rows returns the keys of a table in [from, to) in ascending order. If to is nil, the range ends with the
// table.
func (m model) rows(t Table, from, to []byte) (keys []string) {
	for k := range m {
		if Table(k[0]) == t && k[1:] >= string(from) && (to == nil || k[1:] < string(to)) {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	return keys
}
