package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// listTable is a store with numbered rows in LinkLists.
type listTable struct {
	*testing.T
	db *DB
}

func newListTable(t *testing.T) listTable {
	db, err := Open(Options{Dir: "data", FS: vfs.NewMem()})
	l := listTable{t, db}
	l.check(err)
	t.Cleanup(func() { l.check(db.Close()) })
	return l
}

func (l listTable) check(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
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
	l.check(b.Commit())
}

// scan compares a Reader with a plain scan, and returns its steps. It calls meanwhile when the Reader is open.
func (l listTable) scan(from, to int, meanwhile func()) int {
	l.Helper()
	r, err := l.db.Reader()
	l.check(err)
	var got, want []string
	l.check(l.db.Scan(LinkLists, listKey(from), listKey(to), func(key, _ []byte) bool { want = append(want, string(key)); return true }))
	meanwhile()
	l.check(r.Scan(LinkLists, listKey(from), listKey(to), func(key, _ []byte) bool { got = append(got, string(key)); return true }))
	l.check(r.Close())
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
		t.Errorf("the first scan took %d steps, a later one %d", first, later)
	}
}

func TestGapsHideNoRows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20 {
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
	l := newListTable(t)
	l.write(0, 500)
	r, err := l.db.Reader()
	l.check(err)
	defer r.Close()
	for _, n := range []int{100, 200} { // first the gap is found during the commit, then it is known before
		key := string(rowKey(nil, LinkLists, listKey(n)))
		r.s.gaps.beforeCommit([]gapWrite{{key: key}})
		l.scan(0, 500, func() {})
		if ahead := r.s.gaps.known.after(key); len(ahead) == 0 || ahead[0].from <= key {
			t.Errorf("row %d: gaps %v", n, ahead)
		}
	}
}
