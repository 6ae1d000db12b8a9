package raftcheck

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// position names a log entry.
type position struct{ index, term uint64 }

func positionOf(entry *raft.Log) position { return position{entry.Index, entry.Term} }

func (p position) String() string { return fmt.Sprintf("entry %d of term %d", p.index, p.term) }

// history is what the nodes of one cluster have done.
type history struct {
	// inherited is the last index from before a recovery. Nobody has watched those entries in this history.
	inherited uint64

	leaders      map[uint64]string     // by term
	holders      map[position][]member // that have ever stored the entry
	lists        map[position]*list    // all that were ever stored
	founders     map[raft.ServerID]diskID
	committed    map[uint64]commitment // by index; raft's no-ops and barriers are missing
	highest      uint64                // in committed
	inForce      []*list               // the committed lists, by index
	acknowledged map[string]bool
}

// commitment is an entry that a node has applied.
type commitment struct {
	term      uint64
	knownIn   uint64 // the earliest term in which a node has applied it
	isCommand bool
}

func newHistory() *history {
	return &history{
		leaders:      map[uint64]string{},
		holders:      map[position][]member{},
		lists:        map[position]*list{},
		founders:     map[raft.ServerID]diskID{},
		committed:    map[uint64]commitment{},
		acknowledged: map[string]bool{},
	}
}

// hold records that a disk has an entry.
func (h *history) hold(m member, at position) {
	if !slices.Contains(h.holders[at], m) {
		h.holders[at] = append(h.holders[at], m)
	}
}

// commit records that a node has applied an entry while it was in a term.
func (h *history) commit(at position, isCommand bool, term uint64) {
	if old, isKnown := h.committed[at.index]; isKnown {
		old.knownIn = min(old.knownIn, term)
		h.committed[at.index] = old
		return
	}

	h.committed[at.index] = commitment{term: at.term, knownIn: term, isCommand: isCommand}
	h.highest = max(h.highest, at.index)
	if l := h.lists[at]; l != nil {
		// After a recovery, a joiner applies earlier lists than the survivor has applied.
		h.inForce = append(h.inForce, l)
		slices.SortFunc(h.inForce, func(a, b *list) int { return cmp.Compare(a.at.index, b.at.index) })
	}
}

// listAt returns the latest committed member list up to an index, or nil.
func (h *history) listAt(index uint64) *list {
	for _, l := range slices.Backward(h.inForce) {
		if l.at.index <= index {
			return l
		}
	}
	return nil
}

// isOnMajority reports whether a leader can have committed an entry. The leader counts by its latest list, which
// is the one before the entry or a later one.
func (h *history) isOnMajority(at position) bool {
	var oldest uint64
	if l := h.listAt(at.index - 1); l != nil {
		oldest = l.at.index
	}

	for _, l := range h.lists {
		if l.at.index >= oldest && l.isMajority(h.holders[at]) {
			return true
		}
	}
	return false
}

// isSeatedAfter reports whether a list after the index has a seat for the disk.
func (h *history) isSeatedAfter(m member, index uint64) bool {
	for _, l := range h.lists {
		if l.at.index > index && l.seats[m.id] == m.disk {
			return true
		}
	}
	return false
}
