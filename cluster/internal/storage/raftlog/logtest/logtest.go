// Package logtest provides a log and a stable store whose writes hang or fail, and helpers for
// tests of logs.
package logtest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Store is a log whose next writes hang or fail as specified.
type Store struct {
	raft.LogStore
	mu     sync.Mutex
	faults []Fault
	all    *Fault // applies to every write if set
	Widest uint64 // largest range deleted in one call
}

// Fault specifies what happens to one write of the inner store.
type Fault struct {
	Before, After time.Duration // hang before and after the write takes effect
	Gate          <-chan struct{}
	Lost          bool // fail without effect
	Full          bool // fail for lack of space
	Fails         bool // fail, but take effect
}

// ErrDisk is the error of a write that fails.
var ErrDisk = errors.New("disk failure")

func (s *Store) write(do func() error) error {
	s.mu.Lock()
	f := Fault{}
	if s.all != nil {
		f = *s.all
	} else if len(s.faults) > 0 {
		f, s.faults = s.faults[0], s.faults[1:]
	}

	s.mu.Unlock()
	Hang(f.Before)
	if f.Gate != nil {
		<-f.Gate
	}
	if f.Lost {
		return ErrDisk
	}
	if f.Full {
		return syscall.ENOSPC
	}
	if err := do(); err != nil {
		return err
	}

	Hang(f.After)
	if f.Fails {
		return ErrDisk
	}
	return nil
}

// Hang sleeps. It avoids a timer with zero duration, which crashes the race detector of Go 1.26 in
// a synctest bubble.
func Hang(d time.Duration) {
	if d > 0 {
		<-time.After(d)
	}
}

// Plan sets what happens to the next writes.
func (s *Store) Plan(faults ...Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = faults
}

// Always sets what happens to each write; nil: nothing.
func (s *Store) Always(f *Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = f
}

// StoreLogs stores entries.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	return s.write(func() error { return s.LogStore.StoreLogs(logs) })
}

// DeleteRange deletes entries.
func (s *Store) DeleteRange(from, to uint64) error {
	s.mu.Lock()
	s.Widest = max(s.Widest, to-from+1)
	s.mu.Unlock()
	return s.write(func() error { return s.deleteRange(from, to) })
}

// deleteRange limits the range to existing entries. Otherwise raft.InmemStore corrupts its own
// bounds.
func (s *Store) deleteRange(from, to uint64) error {
	last, _ := s.LastIndex()
	return s.LogStore.DeleteRange(from, min(to, last))
}

// Entries reads all entries of a log through its interface.
func Entries(t *testing.T, s raft.LogStore) (all []raft.Log) {
	t.Helper()
	first, err1 := s.FirstIndex()
	last, err2 := s.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}

	for i := first; i <= last && i > 0; i++ {
		var e raft.Log
		if err := s.GetLog(i, &e); err != nil {
			t.Fatalf("entry %d of [%d, %d]: %v", i, first, last, err)
		}
		all = append(all, e)
	}
	return all
}

// Contents returns the index and term of each entry.
func Contents(t *testing.T, s raft.LogStore) string {
	t.Helper()
	var text strings.Builder
	for _, e := range Entries(t, s) {
		fmt.Fprintf(&text, "%d@%d ", e.Index, e.Term)
	}
	return text.String()
}

// Batch returns the entries between two indexes, inclusive.
func Batch(from, to, term uint64) (logs []*raft.Log) {
	for i := from; i <= to; i++ {
		logs = append(logs, Entry(i, term, "data"))
	}
	return logs
}

// Stable is a stable store on a disk that may be full.
type Stable struct {
	raft.StableStore
	Full atomic.Int64 // number of writes that will fail for lack of space; negative: all
}

// SetUint64 stores a number.
func (s *Stable) SetUint64(k []byte, v uint64) error {
	if full := s.Full.Load(); full != 0 {
		s.Full.CompareAndSwap(full, max(full-1, -1)) // the test may just have freed the disk
		return syscall.ENOSPC
	}
	return s.StableStore.SetUint64(k, v)
}

// Entry returns an entry.
func Entry(index, term uint64, data string) *raft.Log {
	return &raft.Log{Index: index, Term: term, Data: []byte(data)}
}
