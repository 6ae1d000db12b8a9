package store

import (
	"bytes"
	"cmp"

	"github.com/cockroachdb/pebble/v2"
)

// pointRead holds the iterator options for looking up a single key. They enable the bloom filters of Pebble's last
// level, so most lookups of an absent key read no data block. Pebble's own Get ignores these filters. It reads a data
// block for every absent key, from the disk if the block is not in memory. doc.go has the measurements.
var pointRead = &pebble.IterOptions{UseL6Filters: true}

// lookup reads single rows of one source, and reuses its iterator. The zero value is ready to use.
type lookup struct {
	skipMemTables bool // see filesOnly

	it  pebbleIterator
	key []byte // scratch
}

// get returns the value of a row, which is valid until the next call.
func (l *lookup) get(from pebbleReader, t Table, key []byte) (value []byte, ok bool, err error) {
	if l.it == nil {
		o := pointRead
		if l.skipMemTables {
			o = filesOnly
		}
		it, err := newIterator(from, o)
		if err != nil {
			return nil, false, err
		}
		l.it = it
	}

	l.key = rowKey(l.key[:0], t, key)
	if !l.it.SeekPrefixGE(l.key) {
		return nil, false, l.it.Error()
	}
	value, err = l.it.ValueAndErr()
	return value, err == nil, err
}

// close releases the iterator. The next get opens a new one.
func (l *lookup) close() (err error) {
	if l.it != nil {
		err, l.it = l.it.Close(), nil
	}
	return err
}

// useRow calls fn with the value of a row, if the row exists. It is for a lookup that is used once.
func (l lookup) useRow(r pebbleReader, t Table, key []byte, fn func(value []byte)) (ok bool, err error) {
	defer func() { err = cmp.Or(err, l.close()) }()
	value, ok, err := l.get(r, t, key)
	if ok {
		fn(value)
	}
	return ok, err
}

// getRow is useRow, and returns a copy of the value.
func (l lookup) getRow(r pebbleReader, t Table, key []byte) (value []byte, ok bool, err error) {
	ok, err = l.useRow(r, t, key, func(v []byte) { value = append(make([]byte, 0, len(v)), v...) })
	return value, ok && err == nil, err
}

// scanBounds returns the bounds of the rows [from, to) of a table. If to is nil, the range ends
// with the table. ok is false if the range is empty; Pebble does not accept empty ranges.
func scanBounds(t Table, from, to []byte) (o *pebble.IterOptions, ok bool) {
	if to != nil && bytes.Compare(from, to) >= 0 {
		return nil, false
	}
	o = &pebble.IterOptions{LowerBound: rowKey(nil, t, from), UpperBound: []byte{byte(t) + 1}}
	if to != nil {
		o.UpperBound = rowKey(nil, t, to)
	}
	return o, true
}

// scanRows calls fn with the rows [from, to) of a table in ascending order until fn returns false.
func scanRows(r pebbleReader, t Table, from, to []byte, fn func(key, value []byte) bool) (err error) {
	o, ok := scanBounds(t, from, to)
	if !ok {
		return nil
	}

	it, err := newIterator(r, o)
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, it.Close()) }()

	for valid := it.First(); valid; valid = it.Next() {
		value, err := it.ValueAndErr()
		if err != nil {
			return err
		}
		if !fn(it.Key()[1:], value) {
			break
		}
	}

	return it.Error()
}

// lookupOf returns the fastest lookup for a committed row.
func (s *state) lookupOf(t Table, key []byte) lookup {
	return lookup{skipMemTables: t == Idempotency && s.unflushed.filesSuffice(t, key)}
}

// Get returns a copy of the latest committed value of a row.
func (db *DB) Get(t Table, key []byte) (value []byte, ok bool, err error) {
	s, err := db.acquire()
	if err != nil {
		return nil, false, err
	}
	defer s.unref()
	value, ok, err = s.lookupOf(t, key).getRow(s.pdb, t, key)
	return value, ok, readError(s.dir, err)
}

// Use is Get without the copy: value is only valid inside fn. fn is not called if the row does
// not exist. Use returns the error of fn unchanged.
func (db *DB) Use(t Table, key []byte, fn func(value []byte) error) (ok bool, err error) {
	s, err := db.acquire()
	if err != nil {
		return false, err
	}
	defer s.unref()
	var fnErr error
	ok, err = s.lookupOf(t, key).useRow(s.pdb, t, key, func(value []byte) { fnErr = fn(value) })
	if err != nil {
		return false, readError(s.dir, err)
	}
	return ok, fnErr
}

// Scan calls fn for each row of table t whose key is in [from, to), in ascending order, until fn returns false. If
// to is nil, Scan continues to the end of the table. Scan sees the state as of the last commit before it started.
//
// The key and the value that fn gets are valid only until fn returns. The key lacks the one-byte prefix with which
// the store tells its tables apart. A long Scan delays the removal of the files that it reads.
func (db *DB) Scan(t Table, from, to []byte, fn func(key, value []byte) bool) error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()
	return readError(s.dir, scanRows(s.pdb, t, from, to, fn))
}
