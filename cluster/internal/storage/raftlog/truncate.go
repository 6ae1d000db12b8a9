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

// Truncate deletes the log up to the end of a snapshot, unless the log contains the same entry
// there. Otherwise entries that were never committed could remain before the snapshot.
func Truncate(log raft.LogStore, end Position) error {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last == 0 || first > end.Index {
		return err
	}
	var entry raft.Log
	if err := log.GetLog(end.Index, &entry); err == nil && entry.Term == end.Term {
		return nil
	} else if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	return log.DeleteRange(first, min(last, end.Index))
}
