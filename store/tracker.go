package store

import (
	"errors"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// ErrLostTrack means that a Tracker does not know which rows have changed.
var ErrLostTrack = errors.New("store: the state was replaced, or too many rows have changed")

// maxTracked limits the keys that a Tracker holds. Each takes up to about 100 bytes.
// A new link changes two to four rows, so 5,000 links a second reach this in three to seven minutes.
const maxTracked = 4 << 20

// Changes is a set of rows that were written or deleted.
type Changes map[Table]map[string]struct{}

func newChanges(tables []Table) Changes {
	c := Changes{}
	for _, t := range tables {
		c[t] = map[string]struct{}{}
	}
	return c
}

// Keys returns the keys of a table in ascending order.
func (c Changes) Keys(t Table) []string { return slices.Sorted(maps.Keys(c[t])) }

// Len returns the number of rows.
func (c Changes) Len() (n int) {
	for _, keys := range c {
		n += len(keys)
	}
	return n
}

// add adds the rows that b writes to the tables of c.
func (c Changes) add(b pebbleBatch) error {
	for r := b.Reader(); ; {
		kind, key, _, ok, err := r.Next()
		if !ok {
			return err
		}
		if keys := c[Table(key[0])]; keys != nil && kind != pebble.InternalKeyKindRangeDelete {
			keys[string(key[1:])] = struct{}{}
		}
	}
}

// Changes returns the rows of the tables that the batch has written so far, without those that
// Clear has removed.
func (b *Batch) Changes(tables ...Table) (Changes, error) {
	c := newChanges(tables)
	return c, b.addChanges(c)
}

func (b *Batch) addChanges(to Changes) error {
	if b.err != nil {
		return b.err
	}
	return errors.Join(to.add(b.added), to.add(b.pb))
}

// Tracker records which rows of some tables are changed by commits. A DB has at most one working Tracker. If
// another Tracker is created, or the state is replaced, the existing Tracker returns ErrLostTrack from then
// on. Only one goroutine at a time may use a Tracker.
type Tracker struct {
	db      *DB
	s       *state
	tables  []Table
	changes Changes // guarded by db.committing
}

// Track returns a View, and a Tracker of the changes after it. Both must be closed.
func (db *DB) Track(tables ...Table) (*Tracker, *View, error) {
	db.committing.lock()
	defer db.committing.unlock()
	view, err := db.View()
	if err != nil {
		return nil, nil, err
	}
	db.tracker = &Tracker{db: db, s: view.s, tables: tables, changes: newChanges(tables)}
	return db.tracker, view, nil
}

// Next returns a new View, and the rows that have changed since the previous one.
func (t *Tracker) Next() (*View, Changes, error) {
	t.db.committing.lock()
	defer t.db.committing.unlock()
	view, err := t.db.View()
	if err != nil {
		return nil, nil, err
	}
	if t.db.tracker != t || view.s != t.s {
		return nil, nil, errors.Join(ErrLostTrack, view.Close())
	}
	changes := t.changes
	t.changes = newChanges(t.tables)
	return view, changes, nil
}

// UpTo returns the rows that have changed between the last View and what the open batch reads.
// Afterwards the Tracker can only be closed.
func (t *Tracker) UpTo(b *Batch) (Changes, error) {
	if b.cleared {
		return nil, ErrLostTrack
	}

	view, changes, err := t.Next()
	if err != nil {
		return nil, err
	}
	return changes, errors.Join(view.Close(), b.addChanges(changes))
}

// Close stops the tracking.
func (t *Tracker) Close() {
	t.db.committing.lock()
	defer t.db.committing.unlock()
	if t.db.tracker == t {
		t.db.tracker = nil
	}
}

// commit applies b to the state. For a Tracker, this is atomic with recording the rows.
func (db *DB) commit(s *state, b pebbleBatch, clearsTable bool) error {
	db.committing.lock()
	defer db.committing.unlock()
	if t := db.tracker; t != nil && (clearsTable || t.changes.add(b) != nil || t.changes.Len() > maxTracked) {
		db.tracker, t.changes = nil, nil
	}
	if err := s.apply(b); err != nil || !clearsTable {
		return err
	}

	// Batch.Clear frees space only after a flush, and no further write may come to cause one.
	_, err := s.startFlush()
	return err
}

// diskLock is a mutex whose holder may wait for the disk. A sync.Mutex would stop the virtual
// time of tests.
type diskLock chan struct{}

func (l diskLock) lock()   { l <- struct{}{} }
func (l diskLock) unlock() { <-l }
