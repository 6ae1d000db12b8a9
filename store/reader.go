package store

import (
	"errors"

	"github.com/cockroachdb/pebble/v2"
)

// Reader is a snapshot for one goroutine that scans an index and looks up many rows. It does both faster than a
// View. It must be closed, once.
type Reader struct {
	s            *state
	snap         *pebble.Snapshot
	point        *pebble.Iterator // reused by lookups
	key          []byte           // scratch
	known, found gaps
	steps        int // over rows of LinkLists, dead or alive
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
func (r *Reader) Close() (err error) {
	defer r.s.unref()
	r.s.gaps.close(r)
	if r.point != nil {
		err = r.point.Close()
	}
	return errors.Join(err, r.snap.Close())
}

// Get returns the value of a row. The slice is valid until the next Get.
func (r *Reader) Get(t Table, key []byte) (value []byte, ok bool, err error) {
	if r.point == nil {
		if r.point, err = r.snap.NewIter(pointRead); err != nil {
			return nil, false, readError(r.s.dir, err)
		}
	}
	r.key = rowKey(r.key[:0], t, key)
	if !r.point.SeekPrefixGE(r.key) {
		return nil, false, readError(r.s.dir, r.point.Error())
	}
	value, err = r.point.ValueAndErr()
	return value, err == nil, readError(r.s.dir, err)
}

// Scan is DB.Scan on the snapshot. fn may call Get.
func (r *Reader) Scan(t Table, from, to []byte, fn func(key, value []byte) bool) error {
	o, ok := scanBounds(t, from, to)
	if !ok || t != LinkLists {
		return readError(r.s.dir, scanRows(r.snap, t, from, to, fn))
	}
	it, err := r.snap.NewIter(o)
	if err != nil {
		return readError(r.s.dir, err)
	}
	for at := string(o.LowerBound); r.advance(it, at, o.UpperBound); at = string(it.Key()) + "\x00" {
		var value []byte
		if value, err = it.ValueAndErr(); err != nil || !fn(it.Key()[1:], value) {
			break
		}
	}
	return readError(r.s.dir, errors.Join(err, it.Close()))
}

// advance moves the iterator to the first row in [at, end). The iterator is new, or on the key just before at.
func (r *Reader) advance(it *pebble.Iterator, at string, end []byte) bool {
	it.ResetStats()
	ahead, state := r.known.after(at), pebble.IterAtLimit
	limit := func() []byte {
		if len(ahead) == 0 {
			return nil
		}
		return []byte(ahead[0].from)
	}
	switch {
	case len(ahead) > 0 && ahead[0].from <= at:
	case it.Valid():
		state = it.NextWithLimit(limit())
	default:
		state = it.SeekGEWithLimit([]byte(at), limit())
	}
	for state == pebble.IterAtLimit {
		to := ahead[0].to
		ahead = ahead[1:]
		state = it.SeekGEWithLimit([]byte(to), limit())
	}
	stats := it.Stats()
	steps := stats.ForwardStepCount[pebble.InternalIterCall]
	r.steps += steps
	if state == pebble.IterValid {
		end = it.Key()
	}
	// Several seeks mean several gaps without a row between them, which are better merged.
	if (steps >= worthAGap || stats.ForwardSeekCount[pebble.InterfaceCall] > 1) && at < string(end) && it.Error() == nil {
		r.found = r.found.with(gap{at, string(end), max(steps, worthAGap)})
	}
	return state == pebble.IterValid
}
