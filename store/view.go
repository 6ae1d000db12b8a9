package store

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math/bits"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// View is a snapshot of the state, unaffected by later commits and restores. Taking one costs microseconds
// and copies nothing. Several goroutines may use it at once. The caller must close it, because an open View
// keeps overwritten and deleted rows on disk. After a Restore, it keeps the whole old state on disk.
type View struct {
	s       *state
	applied Applied

	mu   sync.RWMutex // read-locked by every read, so that Close waits for them
	snap pebbleReader
}

// View takes a snapshot of the committed state.
func (db *DB) View() (*View, error) {
	s, err := db.acquire()
	if err != nil {
		return nil, err
	}
	snap := asDB(s.pdb).NewSnapshot()
	applied, err := readApplied(snap)
	if err != nil {
		_ = snap.Close()
		s.unref()
		return nil, readError(s.dir, err)
	}
	return &View{s: s, snap: snap, applied: applied}, nil
}

// Applied returns the log position of the View.
func (v *View) Applied() Applied { return v.applied }

// Close waits for running reads and releases the View. It may be called more than once.
func (v *View) Close() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.snap == nil {
		return nil
	}
	err := v.snap.Close()
	v.snap = nil
	v.s.unref()
	return err
}

// read runs fn with the snapshot, unless the View is closed.
func (v *View) read(fn func(pebbleReader) error) error {
	v.mu.RLock()
	defer v.mu.RUnlock()
	if v.snap == nil {
		return ErrClosed
	}
	return fn(v.snap)
}

// Get returns a copy of a row's value.
func (v *View) Get(t Table, key []byte) (value []byte, ok bool, err error) {
	err = v.read(func(snap pebbleReader) (err error) {
		value, ok, err = lookup{}.getRow(snap, t, key)
		return readError(v.s.dir, err)
	})
	return value, ok, err
}

// Scan is DB.Scan on the View. fn must not close the View.
func (v *View) Scan(t Table, from, to []byte, fn func(key, value []byte) bool) error {
	return v.read(func(snap pebbleReader) error {
		return readError(v.s.dir, scanRows(snap, t, from, to, fn))
	})
}

// Floor returns copies of the row with the greatest key <= key among the keys with the given
// prefix.
func (v *View) Floor(t Table, prefix, key []byte) (k, value []byte, ok bool, err error) {
	err = v.read(func(snap pebbleReader) (err error) {
		k, value, ok, err = floorRow(snap, t, prefix, key)
		return readError(v.s.dir, err)
	})
	return k, value, ok, err
}

func floorRow(from pebbleReader, t Table, prefix, key []byte) (k, value []byte, ok bool, err error) {
	lower := rowKey(nil, t, prefix)
	it, err := newIterator(from, &pebble.IterOptions{LowerBound: lower, UpperBound: after(lower)})
	if err != nil {
		return nil, nil, false, err
	}
	if ok = it.SeekLT(append(rowKey(nil, t, key), 0)); ok { // the smallest key after key
		value, err = it.ValueAndErr()
		k, value = append([]byte{}, it.Key()[1:]...), append([]byte{}, value...)
	}
	err = errors.Join(err, it.Close())
	return k, value, ok && err == nil, err
}

// everyRow is the range of all rows of all tables, without the applied row.
var everyRow = pebble.IterOptions{LowerBound: []byte{byte(internal) + 1}}

// rows calls fn with every row of a range in order, with the table byte in the key. The value
// is only loaded if fn asks for it. rows returns an error of fn unchanged.
func (v *View) rows(r pebble.IterOptions, fn func(key []byte, value pebble.LazyValue) error) error {
	return v.read(func(snap pebbleReader) error {
		it, err := newIterator(snap, &r)
		if err != nil {
			return readError(v.s.dir, err)
		}
		var fnErr error
		for valid := it.First(); valid && fnErr == nil; valid = it.Next() {
			fnErr = fn(it.Key(), it.LazyValue())
		}
		if err := it.Close(); err != nil { // an iterator's Close returns its Error too
			return readError(v.s.dir, err)
		}
		return fnErr
	})
}

// loadedRows is rows with loaded values.
func (v *View) loadedRows(r pebble.IterOptions, fn func(key, value []byte) error) error {
	return v.rows(r, func(key []byte, lazy pebble.LazyValue) error {
		value, _, err := lazy.Value(nil)
		if err != nil {
			return readError(v.s.dir, err)
		}
		return fn(key, value)
	})
}

// Digest returns a SHA-256 over all rows of all tables: two states have the same digest if and
// only if they have the same rows. It leaves out the applied row; compare Applied for the log
// position.
func (v *View) Digest() (sum [32]byte, err error) {
	h := sha256.New()
	var row []byte
	err = v.loadedRows(everyRow, func(key, value []byte) error {
		row = appendRow(row[:0], key, value)
		_, err := h.Write(row)
		return err
	})
	if err != nil {
		return sum, err
	}
	h.Sum(sum[:0])
	return sum, nil
}

// appendRow appends an unambiguous encoding of a row: each part is preceded by its length.
func appendRow(dst, key, value []byte) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(key))), key...)
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

// rowSize is len(appendRow(nil, key, value)).
func rowSize(key, value int) int {
	return uvarintLen(uint64(key)) + key + uvarintLen(uint64(value)) + value
}

func uvarintLen(x uint64) int { return (bits.Len64(x|1) + 6) / 7 }
