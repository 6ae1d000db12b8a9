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

// Clear deletes the whole log, because a snapshot has just replaced it (Raft, figure 13). The entries
// leave the disk only with the next write, so a start must call Truncate.
func Clear(log raft.LogStore) error {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last == 0 {
		return err
	}
	return log.DeleteRange(first, last)
}

// Truncate deletes the log entries that an installed snapshot has replaced. The parameter end is the index and term
// of the snapshot's last entry. For a snapshot that ends at index 100 in term 5, the cases are:
//
//   - The log's last entry has a term below 5. No entry of the log can follow the snapshot, so Truncate deletes the
//     whole log.
//   - The log has entry 100 with term 5, or begins after index 100. Truncate changes nothing.
//   - Otherwise Truncate deletes the entries up to 100, and keeps the later ones.
//
// In the last case, entry 100 may conflict with the snapshot, and yet the later entries may be valid. That happens
// on a node of release 0.11.0 or earlier: it installs the snapshot, deletes its entries up to 100, and appends
// valid entries from 101 on. After a restart, the deleted entries may reappear, including the outdated entry 100.
// Keeping the later entries is safe even if they were never committed; see identity.Roster.Supports.
func Truncate(log raft.LogStore, end Position) error {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last == 0 {
		return err
	}

	var entry raft.Log
	if err := log.GetLog(last, &entry); err != nil {
		return err
	}
	if entry.Term < end.Term {
		return log.DeleteRange(first, last)
	}
	if first > end.Index {
		return nil
	}

	if err := log.GetLog(end.Index, &entry); err == nil && entry.Term == end.Term {
		return nil
	} else if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	return log.DeleteRange(first, min(last, end.Index))
}
