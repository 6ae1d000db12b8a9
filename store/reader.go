package store

import (
	"cmp"
	"errors"
)

// Reader is a snapshot for one goroutine that scans an index and looks up many rows. It does
// both faster than a View. It must be closed, once.
type Reader struct {
	s      *state
	snap   pebbleReader
	lookup lookup
	visits lookup // for the table LinkVisits, as in a Batch
	known  gapSet
	found  *gapSet // nil if there are none
	steps  int     // over rows, dead or alive
}

// Reader takes a snapshot of the committed state.
func (db *DB) Reader() (*Reader, error) {
	s, err := db.acquire()
	if err != nil {
		return nil, err
	}
	r := &Reader{s: s}
	s.gaps.open(r)
	return r, nil
}

// Close releases the snapshot.
func (r *Reader) Close() error {
	defer r.s.unref()
	r.s.gaps.close(r)
	return errors.Join(r.lookup.close(), r.visits.close(), r.snap.Close())
}

// Get returns the value of a row. The slice is valid until the next Get.
func (r *Reader) Get(t Table, key []byte) (value []byte, ok bool, err error) {
	lookup := &r.lookup
	if t == LinkVisits {
		lookup = &r.visits
	}
	value, ok, err = lookup.get(r.snap, t, key)
	return value, ok, readError(r.s.dir, err)
}

// Scan is DB.Scan on the snapshot. fn may call Get.
func (r *Reader) Scan(t Table, from, to []byte, fn func(key, value []byte) bool) error {
	o, ok := scanBounds(t, from, to)
	if !ok {
		return nil
	}
	it, err := newIterator(r.snap, o)
	if err != nil {
		return readError(r.s.dir, err)
	}
	rows := skipper{it: it, known: r.known.of(t), found: r.addGap}
	err = rows.scan(o.LowerBound, o.UpperBound, fn)
	r.steps += rows.steps
	return readError(r.s.dir, cmp.Or(it.Close(), err))
}

func (r *Reader) addGap(g gap) {
	if r.found == nil {
		r.found = &gapSet{}
	}
	r.found.add(g)
}
