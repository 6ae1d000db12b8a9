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

// listTable is a store with numbered rows in LinkLists.
type listTable struct {
	*testing.T
	db *DB
}

func newListTable(t *testing.T) listTable {
	db, err := Open(Options{Dir: "data", FS: vfs.NewMem()})
	l := listTable{t, db}
	check.NoError(l, err)
	t.Cleanup(func() { check.NoError(l, db.Close()) })
	return l
}

func listKey(n int) []byte { return fmt.Appendf(nil, "%05d", n) }

// write deletes the rows [from, to), and then puts rows.
func (l listTable) write(from, to int, puts ...int) {
	b := l.db.NewBatch()
	defer b.Close()
	for n := from; n < to; n++ {
		b.Delete(LinkLists, listKey(n))
	}
	for _, n := range puts {
		b.Put(LinkLists, listKey(n), nil)
	}
	b.EndEntry(b.Applied().Index+1, 1)
	check.NoError(l, b.Commit())
}

// scan compares a Reader with a plain scan, and returns its steps. It calls meanwhile when the Reader is open.
func (l listTable) scan(from, to int, meanwhile func()) int {
	l.Helper()
	r, err := l.db.Reader()
	check.NoError(l, err)
	var got, want []string
	check.NoError(l, l.db.Scan(LinkLists, listKey(from), listKey(to), func(key, _ []byte) bool {
		want = append(want, string(key))
		return true
	}))
	meanwhile()
	check.NoError(l, r.Scan(LinkLists, listKey(from), listKey(to), func(key, _ []byte) bool {
		got = append(got, string(key))
		return true
	}))
	check.NoError(l, r.Close())
	if !slices.Equal(got, want) {
		l.Fatalf("rows %v, want %v", got, want)
	}
	return r.steps
}

func TestReaderStepsOverDeadRowsOnce(t *testing.T) {
	l := newListTable(t)
	l.write(0, 9000, 1000, 9000)
	first := l.scan(0, 9999, func() {})
	for n := 1000; n > 500; n-- { // a link that gets visits
		l.write(n, n+1, n-1)
	}
	if later := l.scan(0, 9999, func() {}); first < 8000 || later > 10 {
		t.Errorf("the first scan took %d steps, a later one %d; want at least 8000 and at most 10",
			first, later)
	}
}

func TestGapsHideNoRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range orShort(20, 2) {
		l := newListTable(t)
		write := func() {
			from := random.IntN(500)
			l.write(from, from+random.IntN(150), random.IntN(600), from+random.IntN(9))
		}
		for range 40 {
			l.scan(random.IntN(300), 250+random.IntN(400), write)
		}
	}
}

// A snapshot may be taken at any time during a commit.
func TestGapsDuringACommit(t *testing.T) {
	key := rowKey(nil, LinkLists, listKey(100))
	for _, found := range []string{"before", "across the start", "during"} {
		l := newListTable(t)
		l.write(0, 500)
		s := l.db.current.Load()
		begin := func() {
			b := asDB(s.pdb).NewBatch()
			check.NoError(l, b.Set(key, nil, nil), s.gaps.beforeCommit(b), b.Close())
		}
		switch found {
		case "before":
			l.scan(0, 500, func() {})
			begin()
		case "across the start":
			l.scan(0, 500, begin)
		default:
			begin()
			l.scan(0, 500, func() {})
		}
		for _, known := range []gaps{s.gaps.known.of(LinkLists), s.gaps.reported.of(LinkLists)} {
			if known.covers(key, successor(key)) || len(known) == 0 && found != "during" {
				t.Errorf("found %s: gaps %v", found, known)
			}
		}
	}
}

// What a reader finds while a batch is open outlasts the commit, but hides none of its rows.
func TestGapsFoundBesideABatch(t *testing.T) {
	l := newListTable(t)
	l.write(0, 5000)
	b := l.db.NewBatch()
	defer b.Close()
	b.Put(LinkLists, listKey(100), nil)
	l.scan(0, 5000, func() {})
	b.EndEntry(2, 1)
	check.NoError(l, b.Commit())
	if steps := l.scan(0, 5000, func() {}); steps > 10 {
		t.Errorf("a scan took %d steps, want at most 10", steps)
	}
}

// A batch finds every row, whichever gaps it knows, and also after an earlier batch was dropped.
func TestGapsHideNoRowsFromABatch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{5, 60, 2000} {
		l := newListTable(t)
		committed := make([]bool, size)
		for range orShort(60, 8) {
			b, rows := l.db.NewBatch(), slices.Clone(committed)
			t.Cleanup(b.Close) // otherwise a failure would block closing the store
			set := func(n int, exists bool) {
				if rows[n] = exists; exists {
					b.Put(UsedKeys, key64(uint64(n)), nil)
				} else {
					b.Delete(UsedKeys, key64(uint64(n)))
				}
			}
			for range 100 {
				n := random.IntN(size)
				switch random.IntN(8) {
				case 0, 1:
					set(n, true)
				case 2:
					for end := min(size, n+random.IntN(40)); n < end; n++ {
						set(n, false)
					}
				case 3, 4:
					key, _, ok := b.Floor(UsedKeys, nil, key64(uint64(n)))
					wantNearest(t, rows, n, -1, key, ok)
				case 5, 6:
					key, _, ok := b.Ceil(UsedKeys, nil, key64(uint64(n)))
					wantNearest(t, rows, n, 1, key, ok)
				default:
					before := slices.Clone(rows)
					b.Scan(UsedKeys, key64(uint64(n)), nil, func(key, _ []byte) bool {
						n = wantNearest(t, before, n, 1, key, true) + 1
						set(min(size-1, n+random.IntN(20)), random.IntN(2) == 0)
						return random.IntN(10) > 0
					})
				}
			}
			b.EndEntry(b.Applied().Index+1, 1)
			if random.IntN(4) > 0 {
				check.NoError(l, b.Commit())
				committed = rows
			}
			b.Close()
		}
	}
}

// wantNearest checks that key is the first row from n on, in the direction of step. It returns its number.
func wantNearest(t *testing.T, rows []bool, n, step int, key []byte, ok bool) int {
	t.Helper()
	for n >= 0 && n < len(rows) && !rows[n] {
		n += step
	}
	if exists := n >= 0 && n < len(rows); ok != exists || ok && !bytes.Equal(key, key64(uint64(n))) {
		t.Fatalf("found %x, %v; want row %d of %d", key, ok, n, len(rows))
	}
	return n
}

// Rows are put between many deleted ones. Lookups step over these a few times, not for every new row.
func TestBatchStepsOverDeadRowsRarely(t *testing.T) {
	const size, puts = 20_000, 2 * maxGaps
	for name, place := range map[string]func(i uint64) uint64{
		"scattered":  func(i uint64) uint64 { return i * 7919 % size },
		"ascending":  func(i uint64) uint64 { return i * 3 },
		"descending": func(i uint64) uint64 { return size - 1 - i*3 },
	} {
		l := newListTable(t)
		b := l.db.NewBatch()
		for n := range uint64(size) {
			b.Delete(UnusedKeys, key64(n))
		}
		passed := 0
		for i := range uint64(puts) {
			b.Ceil(UnusedKeys, nil, key64(place(i)))
			passed += b.Passed()
			b.Floor(UnusedKeys, nil, key64(place(i)))
			passed += b.Passed()
			b.Put(UnusedKeys, key64(place(i)), nil)
		}
		if known := len(b.gaps.of(UnusedKeys)); passed > 3*size || known > maxGaps {
			t.Errorf("%s: %d steps over %d deleted rows, %d gaps; want passed <= %v and known <= %v",
				name, passed, size, known, 3*size, maxGaps)
		}
		b.Close()
	}
}

// Polling a queue needs no iterator until a row is due.
func TestPollingAQueue(t *testing.T) {
	l := newListTable(t)
	b := l.db.NewBatch()
	defer b.Close()
	poll := func() (rows int) {
		b.Scan(LinkExpiry, nil, key64(100), func(_, _ []byte) bool {
			rows++
			return true
		})
		return rows
	}
	b.Put(LinkExpiry, key64(100), nil)
	if poll() != 0 || !b.gaps.of(LinkExpiry).covers([]byte{byte(LinkExpiry)}, rowKey(nil, LinkExpiry, key64(100))) {
		t.Errorf("gaps %v", b.gaps.of(LinkExpiry))
	}
	b.Add(LinkExpiry, key64(99), nil)
	if poll() != 1 {
		t.Error("the row that is due was not found")
	}
}
