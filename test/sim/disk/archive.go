package disk

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/fsm"
)

// Archive is the committed log of a cluster, assembled from the logs of all nodes. It notices if two nodes
// disagree on an entry.
type Archive struct {
	mu      sync.Mutex
	entries map[uint64]raft.Log
	differs []string
	dropped map[uint64][]raft.Log     // entries that may have been committed
	stored  map[[2]uint64]storedEntry // all that any node has stored, by index and term
	filled  [2]uint64                 // after the first up to the second a recovery has filled a hole in the survivor's log
}

// NewArchive returns an empty archive.
func NewArchive() *Archive {
	return &Archive{
		entries: map[uint64]raft.Log{},
		dropped: map[uint64][]raft.Log{},
		stored:  map[[2]uint64]storedEntry{},
	}
}

// storedEntry is an entry, and the term of the one before it; 0 if that is not known.
type storedEntry struct {
	data   []byte
	before uint64
}

// match checks log matching for an entry that a node has stored, committed or not: index and term
// determine an entry and its predecessor (Raft, section 5.3).
func (a *Archive) match(e raft.Log, before uint64) {
	a.mu.Lock()
	at := [2]uint64{e.Index, e.Term}
	old, known := a.stored[at]
	a.stored[at] = storedEntry{e.Data, cmp.Or(before, old.before)}
	a.mu.Unlock()
	switch {
	case !known || e.Index == 1: // the founder writes the first entry again if it has lost it
	case !bytes.Equal(old.data, e.Data):
		a.disagree("two different entries were stored at index %d in term %d", e.Index, e.Term)
	case before != 0 && old.before != 0 && before != old.before:
		a.disagree("entry %d of term %d was stored after one of term %d, and after one of term %d", e.Index, e.Term, old.before, before)
	}
}

func (a *Archive) disagree(format string, args ...any) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.differs = append(a.differs, fmt.Sprintf(format, args...))
}

// Add takes committed entries of one node.
func (a *Archive) Add(entries []raft.Log) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range entries {
		old, known := a.entries[e.Index]
		if e.Type == raft.LogNoop && a.filled[0] < e.Index && e.Index <= a.filled[1] {
			continue
		}
		if !known {
			a.entries[e.Index] = e
			continue
		}
		if old.Term != e.Term || old.Type != e.Type || !bytes.Equal(old.Data, e.Data) {
			a.differs = append(a.differs, fmt.Sprintf("the committed entry %d has two forms: term %d, type %s, %d bytes; term %d, type %s, %d bytes",
				e.Index, old.Term, old.Type, len(old.Data), e.Term, e.Type, len(e.Data)))
		}
	}
}

// drop takes entries that one node has removed, or has at the end.
func (a *Archive) drop(entries []raft.Log) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range entries {
		a.dropped[e.Index] = append(a.dropped[e.Index], e)
	}
}

// complete finds the committed entry at an index among the dropped ones. That is necessary if all nodes that
// had it were removed, or replaced it by a received snapshot. Any other entry at that index is from a leader
// that was deposed before, and has a lower term. The replay judges the result like all other entries.
func (a *Archive) complete(index uint64) (committed raft.Log, ok bool) {
	next, last := a.entries[index+1]
	for _, e := range a.dropped[index] {
		if (!last || e.Term <= next.Term) && (!ok || e.Term > committed.Term) {
			committed, ok = e, true
		}
	}
	return committed, ok
}

// Fork returns the archive that continues one node's log, which ends at last. The entries that its snapshots
// have replaced come from this archive. Both archives have the same entries up to shared.
func (a *Archive) Fork(own *Mirror, last uint64) (next *Archive, shared uint64) {
	next, shared = NewArchive(), last
	next.filled = [2]uint64{last, last}
	if end := own.last().Index; end < last {
		next.filled[0] = end
	}
	for _, e := range own.UpTo(last) {
		next.entries[e.Index] = e
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for index := last; index > 0; index-- {
		old, known := a.entries[index]
		if e, ok := next.entries[index]; !ok && known {
			next.entries[index] = old
		} else if known && e.Term != old.Term {
			shared = index - 1
		}
	}
	return next, shared
}

// Commands returns the entries of the state machine up to an index, in order. An
// entry that no node has shown is an error.
func (a *Archive) Commands(upTo uint64) ([]fsm.LogEntry, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for index := upTo; index > 0; index-- {
		if _, ok := a.entries[index]; ok {
			continue
		}
		if e, ok := a.complete(index); ok {
			a.entries[index] = e
		}
	}
	var commands []fsm.LogEntry
	for index := uint64(1); index <= upTo; index++ {
		e, ok := a.entries[index]
		if !ok {
			return nil, fmt.Errorf("no node has shown the committed entry %d of %d", index, upTo)
		}
		if e.Type == raft.LogCommand {
			commands = append(commands, fsm.LogEntry{Index: e.Index, Term: e.Term, Data: e.Data})
		}
	}
	return commands, nil
}

// Terms counts the terms in which something was committed.
func (a *Archive) Terms() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	terms := map[uint64]bool{}
	for _, e := range a.entries {
		terms[e.Term] = true
	}
	return len(terms)
}

// Disagreements returns the differences found so far.
func (a *Archive) Disagreements() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.differs)
}
