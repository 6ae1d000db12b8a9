package store

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"
)

// Replace replaces the whole state with new rows. It calls the function rows, which must pass each new row to put. The
// replacement counts as the effect of the log entry with the given index and term: Replace calls EndEntry itself, and
// includes the new rows in the hash by which replicas compare their states (Applied.Chain).
//
// Replace returns nil once the new state is durable and visible to reads. On an error, the old state stays in use,
// without any write of this batch. After Replace, the batch can only be closed.
//
// The callback must put the rows in ascending order of table and key, and may read the batch. If the disk is
// full, Replace waits for space (Options.AwaitRoom) and calls the callback again, because a committed log
// entry cannot be rejected.
func (b *Batch) Replace(index, term uint64, rows func(put func(t Table, key, value []byte) error) error) error {
	b.EndEntry(index, term)
	if b.err != nil {
		return b.err
	}

	build := func() (*state, error) {
		return b.db.buildState(func(add addRow) (Applied, error) { return b.collect(add, rows) })
	}
	for {
		_, err := b.db.replace(b.s, build)
		if err == nil {
			break
		}
		if !b.AwaitRoom(err) {
			b.err = err
			return err
		}
	}

	b.err = fmt.Errorf("%w: the batch is committed", ErrMisuse)
	return nil
}

// AwaitRoom waits for disk space if building a new state has failed for lack of it. It reports
// whether to try again.
func (b *Batch) AwaitRoom(err error) bool {
	return isDiskFull(err) && b.err == nil && b.s.failure.Err() == nil && b.db.opts.AwaitRoom(err)
}

// ascending returns a function that checks the order of rows and passes them to add.
func ascending(add addRow) func(t Table, key, value []byte) error {
	var key, last []byte
	return func(t Table, k, value []byte) error {
		key = rowKey(key[:0], t, k)
		if !t.isKnown() || bytes.Compare(key, last) <= 0 {
			return fmt.Errorf("%w: row %x after %x", ErrMisuse, key, last)
		}
		last = append(last[:0], key...)
		return add(key, value)
	}
}

// collect adds the rows to the new state and to the chain.
func (b *Batch) collect(add addRow, rows func(put func(t Table, key, value []byte) error) error) (Applied, error) {
	sum := xxhash.New()
	var row []byte
	err := rows(ascending(func(key, value []byte) error {
		row = appendRow(row[:0], key, value)
		_, _ = sum.Write(row)
		return add(key, value)
	}))
	if err == nil {
		err = b.err // an error of the reads
	}

	applied := b.applied
	applied.Chain = chainRows(applied.Chain, sum.Sum64())
	return applied, err
}

// chainRows returns the chain extended by the hash of the rows of a new state.
func chainRows(chain, sum uint64) uint64 {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:8], chain)
	binary.BigEndian.PutUint64(b[8:], sum)
	return xxhash.Sum64(b[:])
}
