package store

import (
	"bytes"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// maxMissed limits the commits that are recorded for one Reader.
const maxMissed = 1024

// sharedGaps lets Batches and Readers share what they know about gaps: key ranges of the committed state that have
// only deleted rows, and that reads can skip. Each Batch or Reader starts with a copy of the known gaps. When it
// ends, it adds the gaps that it found.
//
// A gap must never hide a live row, so a commit works in this order:
//
//  1. It removes the keys of its new rows from the gaps.
//  2. It writes and deletes the rows.
//  3. It adds the keys of the deleted rows to the gaps.
//
// The gaps are therefore valid for a snapshot that is taken at any time, even during a commit.
type sharedGaps struct {
	mu         sync.Mutex
	known      gapSet
	reported   gapSet // by readers since the last commit, so the open batch may lack them
	committing bool
	missed     map[*Reader][]putKeys // the commits after a reader's snapshot
}

// putKeys are the keys of the rows that one commit has put.
type putKeys [][]byte

func (s *sharedGaps) forBatch() gapSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.known.clone()
}

// beforeCommit splits the gaps at the rows that b puts.
func (s *sharedGaps) beforeCommit(b pebbleBatch) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	var puts putKeys
	for r := b.Reader(); ; {
		kind, key, _, ok, err := r.Next()
		if err != nil {
			return err
		}
		if !ok {
			break
		}

		if kind == pebble.InternalKeyKindSet {
			s.known.put(key)
			s.reported.put(key)
			if len(s.missed) > 0 {
				puts = append(puts, bytes.Clone(key))
			}
		}
	}

	for r, missed := range s.missed {
		s.missed[r] = append(missed, puts)
		if len(missed) == maxMissed {
			delete(s.missed, r)
		}
	}

	s.committing = true
	return nil
}

// afterCommit adopts the gaps of the committed batch.
func (s *sharedGaps) afterCommit(batch *gapSet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.known = batch.clone()
	s.known.addAll(&s.reported)
	s.reported, s.committing = gapSet{}, false
}

// open gives r a snapshot, and the gaps in it. What r finds is only remembered if no commit is
// running, because the snapshot may or may not have its rows.
func (s *sharedGaps) open(r *Reader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.missed == nil {
		s.missed = map[*Reader][]putKeys{}
	}
	if !s.committing {
		s.missed[r] = nil
	}
	r.snap, r.known = asDB(r.s.pdb).NewSnapshot(), s.known.clone()
}

// close remembers the gaps that r has found, as far as they still exist.
func (s *sharedGaps) close(r *Reader) {
	s.mu.Lock()
	defer s.mu.Unlock()

	missed, ok := s.missed[r]
	delete(s.missed, r)
	if !ok || r.found == nil {
		return
	}

	for _, puts := range missed {
		for _, key := range puts {
			r.found.put(key)
		}
	}

	s.known.addAll(r.found)
	s.reported.addAll(r.found)
}
