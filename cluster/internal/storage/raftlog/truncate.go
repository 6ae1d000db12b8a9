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

// Truncate deletes the log entries that an installed snapshot has replaced. end is the position of the snapshot's
// last entry. There are three cases:
//
//   - If the log's last entry has an earlier term than end, no entry can follow the snapshot, so Truncate deletes
//     the whole log.
//   - If the log contains the entry at end, or begins after it, Truncate changes nothing.
//   - Otherwise Truncate deletes the entries up to end.Index, and keeps the later ones.
//
// In the last case, Truncate keeps the later entries even if the entry at end.Index conflicts with the snapshot,
// because they may be valid. For example, a node of release 0.11.0 or earlier installs a snapshot at index 100,
// deletes its entries up to 100, and appends valid entries from 101 on. After a restart, the deleted entries may
// reappear, so the log has an outdated entry 100 followed by a valid entry 101. Keeping the later entries is safe
// even if they were never committed; see identity.Roster.Supports.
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
