package store

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"
)

// draftBatch is the size in bytes at which a Draft commits its writes, and from which Settle
// flushes them.
const draftBatch = 1 << 20

// Draft is a new state that is built in its own directory, while the current state stays in use. Batch.Switch
// makes the Draft the current state. Until then, a failure of the Draft does not affect the current state,
// and a crash discards the Draft.
//
// Only one goroutine at a time may use a Draft. Errors are sticky, as in a Batch. Close the Draft before the
// DB.
type Draft struct {
	db   *DB
	s    *state // nil after Close or a switch
	base pebbleReader

	shrinkCache func() // see draftRoom

	pending   pebbleBatch
	cursor    Cursor // of pending; holds the first error
	unflushed int    // bytes

	sum      uint64 // of the hashes of all rows, so it does not depend on the order of the writes
	key, row []byte // scratch
}

// NewDraft returns a Draft with the rows that the callback puts, in ascending order of table
// and key. Any goroutine may call it.
func (db *DB) NewDraft(rows func(put func(t Table, key, value []byte) error) error) (*Draft, error) {
	d := &Draft{db: db}
	var err error
	d.s, err = db.buildState(func(add addRow) (Applied, error) {
		return Applied{}, rows(ascending(func(key, value []byte) error {
			d.sum += d.hash(key, value)
			return add(key, value)
		}))
	})
	if err != nil {
		return nil, err
	}

	d.base, d.pending = asDB(d.s.pdb).NewSnapshot(), asDB(d.s.pdb).NewIndexedBatch()
	d.cursor.from = d.pending
	d.shrinkCache = db.cache.Reserve(-db.opts.draftRoom())
	return d, nil
}

func (d *Draft) hash(key, value []byte) uint64 {
	d.row = appendRow(d.row[:0], key, value)
	return xxhash.Sum64(d.row)
}

// Base returns a Cursor of the rows with which the Draft was created.
func (d *Draft) Base() *Cursor { return &Cursor{from: d.base} }

// Put writes a row. It returns a copy of the previous value, if there was one.
func (d *Draft) Put(t Table, key, value []byte) (old []byte, had bool) {
	old, had = d.subtract(t, key)
	if d.cursor.err == nil {
		d.sum += d.hash(d.key, value)
		d.afterWrite(asBatch(d.pending).Set(d.key, value, nil))
	}
	return old, had
}

// Delete removes a row. It returns a copy of its value, if it existed.
func (d *Draft) Delete(t Table, key []byte) (old []byte, had bool) {
	old, had = d.subtract(t, key)
	if had {
		d.afterWrite(asBatch(d.pending).Delete(d.key, nil))
	}
	return old, had
}

// subtract removes a row from the sum, and sets d.key to its key.
func (d *Draft) subtract(t Table, key []byte) (old []byte, had bool) {
	if !t.isKnown() {
		d.cursor.err = fmt.Errorf("%w: no such table: %s", ErrMisuse, t)
	}
	d.key = rowKey(d.key[:0], t, key)
	old, had = d.Get(t, key)
	if had {
		d.sum -= d.hash(d.key, old)
	}
	return bytes.Clone(old), had
}

func (d *Draft) afterWrite(err error) {
	d.cursor.err = err
	if d.pending.Len() >= draftBatch {
		d.commit()
	}
}

func (d *Draft) commit() {
	if d.cursor.Close() != nil || d.pending.Empty() {
		return
	}
	d.unflushed += d.pending.Len()
	d.cursor.err = d.s.apply(d.pending)
	if d.cursor.err == nil { // otherwise Pebble may still be reading it
		_ = d.pending.Close()
		d.pending = asDB(d.s.pdb).NewIndexedBatch()
		d.cursor.from = d.pending
	}
}

// Scan is like DB.Scan. fn may write to the Draft; the scan sees the rows as they were when it
// started.
func (d *Draft) Scan(t Table, from, to []byte, fn func(key, value []byte) bool) {
	d.commit()
	if d.cursor.err != nil {
		return
	}
	if err := scanRows(d.s.pdb, t, from, to, fn); err != nil {
		d.cursor.err = err
	}
}

// Get is like Batch.Get.
func (d *Draft) Get(t Table, key []byte) ([]byte, bool) {
	if it := d.cursor.lookup.it; it != nil {
		asIterator(it).SetOptions(pointRead) // makes it see the latest writes
	}
	return d.cursor.Get(t, key)
}

// Floor is like Batch.Floor.
func (d *Draft) Floor(t Table, prefix, key []byte) (k, value []byte, ok bool) {
	if d.cursor.err != nil {
		return nil, nil, false
	}
	k, value, ok, d.cursor.err = floorRow(d.cursor.from, t, prefix, key)
	return k, value, ok
}

// Err returns the first error, or nil.
func (d *Draft) Err() error { return d.cursor.err }

// Settle flushes the Draft, unless a switch would have little to write anyway. It returns the
// first error.
func (d *Draft) Settle() error {
	d.commit()
	if d.cursor.err == nil && d.unflushed >= draftBatch {
		d.cursor.err, d.unflushed = d.s.flush(), 0
	}
	return errors.Join(d.cursor.err, d.s.failure.Err())
}

// Close removes the Draft, unless it has become the current state. It may be called more than once.
func (d *Draft) Close() error {
	if d.s == nil {
		return nil
	}

	err := d.db.discard(d.detach())
	if err != nil {
		d.db.opts.Logger.Errorf("store: cannot remove the state of a restore: %v (the next start tries again)", err)
	}
	return err
}

// detach ends the Draft and returns its state.
func (d *Draft) detach() (s *state) {
	_, _ = d.cursor.Close(), d.base.Close()
	d.shrinkCache()
	s, d.s, d.cursor.err = d.s, nil, ErrClosed
	return s
}

// Switch replaces the whole state with the Draft d. The replacement counts as the effect of the log entry with the
// given index and term, so do not call EndEntry for that entry. Switch is faster than Replace, because the new rows are
// already written. It only has to flush the rows that Draft.Settle has not flushed yet.
//
// The hash by which replicas compare their states (Applied.Chain) covers the Draft's final rows, regardless of the
// order in which they were written.
//
// Switch does not wait for disk space. After an error, the batch is unchanged and the Draft can only be
// closed.
func (b *Batch) Switch(index, term uint64, d *Draft) error {
	if b.err != nil {
		return b.err
	}
	if index <= b.applied.Index {
		return fmt.Errorf("%w: entry %d after entry %d", ErrMisuse, index, b.applied.Index)
	}
	if err := errors.Join(b.s.failure.Err(), d.Err()); err != nil {
		return err
	}

	applied := b.applied.next(index, term, b.adds.Sum64(), b.puts.Sum64())
	applied.Chain = chainRows(applied.Chain, d.sum)
	d.afterWrite(asBatch(d.pending).Set(appliedKey, applied.encode(), nil))
	d.commit()
	if d.Err() != nil {
		return d.Err()
	}
	if err := d.s.flush(); err != nil {
		return err
	}

	d.s.applied.Store(&applied)
	if err := b.db.install(b.s, d.detach()); err != nil {
		return err
	}

	b.err = fmt.Errorf("%w: the batch is committed", ErrMisuse)
	return nil
}
