package store

import "github.com/cockroachdb/pebble/v2"

// This file commits batches and flushes them, and keeps the two apart.
//
// Pebble 2.1.7 commits a batch in two steps: it writes the rows into a memtable, and then makes them visible. A flush
// that starts between the steps keeps only the newest value of each row, which is not visible yet. A View from that
// moment then finds neither that value nor the one before it, and shows a much older one.
//
// So the store starts no flush during a commit. Pebble also starts flushes by itself:
//
//   - When a commit finds the memtable full. That flush is safe. It covers only earlier commits, and these are
//     visible, because commits run one at a time.
//   - For a batch of about half a memtable or more, which Pebble flushes during its own commit.
//   - For a manual compaction that overlaps the memtable, at any moment of an erasure.
//   - After a delay, for deleted ranges. The store leaves these options off.
//   - For ingested files that overlap the memtable. The store ingests only into a new state, and beyond all rows.
//
// In the second and third case, the commit holds a snapshot, whose values a flush must keep. Other commits take none,
// because closing a snapshot makes Pebble search for a compaction.

// flushGuard keeps flushes from starting during a commit.
type flushGuard struct {
	committing diskLock // held during a commit, and while a flush starts; guards compacts
	compacts   bool     // a manual compaction may start a flush
	largeBatch int      // the size in a memtable from which Pebble may flush a batch during its commit
}

// memTableRowOverhead is more than a row takes in a memtable beside its key and value.
const memTableRowOverhead = 256

// newFlushGuard counts a batch as large at about half of Pebble's own limit.
func newFlushGuard(o Options) flushGuard {
	return flushGuard{committing: make(diskLock, 1), largeBatch: int(o.MemTableBytes / 4)}
}

// setCompacts records whether manual compactions run. It waits for the current commit.
func (g *flushGuard) setCompacts(compacts bool) {
	g.committing.lock()
	defer g.committing.unlock()
	g.compacts = compacts
}

// mayFlushDuring reports whether Pebble may start a flush during the commit of b. The caller holds committing.
func (g *flushGuard) mayFlushDuring(b pebbleBatch) bool {
	return g.compacts || b.Len()+int(b.Count())*memTableRowOverhead >= g.largeBatch
}

// apply commits b without waiting for the disk.
func (s *state) apply(b pebbleBatch) error {
	s.flushes.committing.lock()
	defer s.flushes.committing.unlock()

	needsSnapshot := s.flushes.mayFlushDuring(b)
	return s.guard(func() error {
		if needsSnapshot {
			defer asDB(s.pdb).NewSnapshot().Close()
		}
		return asDB(s.pdb).Apply(asBatch(b), pebble.NoSync)
	})
}

// flush makes everything committed so far durable. Concurrent commits only wait while Pebble
// switches to a new memtable.
func (s *state) flush() error {
	flushed, err := s.startFlush()
	if err != nil {
		return err
	}

	select {
	case <-flushed:
		return s.failure.Err() // Pebble does not learn of a failed last sync, see failStopDir
	case <-s.failure.done:
		return s.failure.Err()
	}
}

// startFlush begins a flush, and returns a channel that is closed at its end.
func (s *state) startFlush() (flushed <-chan struct{}, err error) {
	s.flushes.committing.lock()
	defer s.flushes.committing.unlock()

	var started <-chan struct{}
	if err := s.guard(func() (err error) {
		started, err = asDB(s.pdb).AsyncFlush()
		return err
	}); err != nil {
		return nil, err
	}
	return started, nil
}
