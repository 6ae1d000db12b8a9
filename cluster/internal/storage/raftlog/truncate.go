package raftlog

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Position is the position of a log entry. No two entries with the same position differ.
type Position struct{ Index, Term uint64 }

// Before compares two positions like raft does for votes: by term, then by index.
func (e Position) Before(other Position) bool {
	return e.Term < other.Term || e.Term == other.Term && e.Index < other.Index
}

// Reaches reports whether a log that ends at e may contain the entry at other.
func (e Position) Reaches(other Position) bool { return e.Index >= other.Index && e.Term >= other.Term }

// Truncate deletes the entries that a snapshot supersedes, unless the log contains the snapshot's last
// entry (Raft, figure 13). If the log has another entry there, then all later ones were never
// committed either, and it deletes the whole log.
func Truncate(log raft.LogStore, end Position) error {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last == 0 || first > end.Index {
		return err
	}

	var entry raft.Log
	err := log.GetLog(end.Index, &entry)
	switch {
	case errors.Is(err, raft.ErrLogNotFound):
		return log.DeleteRange(first, min(last, end.Index))
	case err != nil || entry.Term == end.Term:
		return err
	}
	return log.DeleteRange(first, last)
}
