package raftnet

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// A node installs a snapshot only if its log lacks the snapshot's last entry (redundant.go). That log may
// still have uncommitted entries from a deposed leader, and raft deletes only its oldest entries. So kgs
// deletes the whole log once the state machine has restored the snapshot (Raft, figure 13). Otherwise the
// node could later replicate those entries as a leader, adopt a member list from them at its next start, or
// commit them in a recovery.
//
// But raft still remembers the last entry that it stored. For example, the deposed leader's entries went up
// to 120, and the snapshot ends at 100. When entry 101 arrives, raft looks for entry 100 in the emptied log
// and rejects the append. The leader sends the snapshot again, forever (raft#697). Two corrections prevent
// that:
//
//   - If an append's previous entry lies within the snapshot, Transport.adjust drops the entries that the
//     snapshot covers, and tells raft not to compare the previous entry. That is safe, because the snapshot
//     is committed, and raft compares all later entries one by one.
//   - When raft looks up entry 101, emptiedLog returns a placeholder that conflicts with every real entry.
//     Raft then replaces the entries that it remembers.
//
// The first correction also applies to a node's own snapshots, because a leader can send entries that the
// follower has already compacted: after an election, or when an answer was lost.

// RestoringFSM calls restored after each restored snapshot.
type RestoringFSM struct {
	raft.BatchingFSM
	Restored func() error
}

func (f RestoringFSM) Restore(stream io.ReadCloser) error {
	if err := f.BatchingFSM.Restore(stream); err != nil {
		return err
	}
	return f.Restored()
}

// Restored tells the transport of the snapshot from which raft continues. Call it at the start, and
// after each restore. The zero value means that there is none.
func (t *Transport) Restored(snapshot raft.SnapshotMeta) {
	if snapshot.Index == 0 {
		return
	}

	t.SetSnapshot(raftlog.Position{Index: snapshot.Index, Term: snapshot.Term})
	t.lists.reset(snapshot.ConfigurationIndex)
	t.listChanged()
}

// emptiedLog returns a placeholder of term 0 for the entry after the snapshot, while the log is empty. Raft
// asks for that entry only if it still remembers deleted entries. It then sees a conflict, and replaces them
// with the leader's.
type emptiedLog struct {
	raft.LogStore
	snapshot *atomic.Pointer[raftlog.Position]
}

func (l emptiedLog) GetLog(index uint64, entry *raft.Log) error {
	err := l.LogStore.GetLog(index, entry)
	end := l.snapshot.Load()
	if !errors.Is(err, raft.ErrLogNotFound) || end == nil || index != end.Index+1 {
		return err
	}

	if last, lastErr := l.LastIndex(); last > 0 || lastErr != nil {
		return err
	}
	*entry = raft.Log{Index: index, Type: raft.LogNoop}
	return nil
}

// SetSnapshot records the end of the newest snapshot that the state machine contains.
func (t *Transport) SetSnapshot(end raftlog.Position) { t.snapshot.Store(&end) }

// beginsWithin reports whether an append's previous entry lies within the snapshot that ends at end. The
// snapshot is committed, so the leader should have the same entries up to end. beginsWithin returns false if
// a term in the append contradicts that.
func beginsWithin(r *raft.AppendEntriesRequest, end raftlog.Position) bool {
	fits := func(index, term uint64) bool { return term == end.Term || index < end.Index && term < end.Term }
	return r.PrevLogEntry <= end.Index && fits(r.PrevLogEntry, r.PrevLogTerm) &&
		!slices.ContainsFunc(r.Entries, func(e *raft.Log) bool {
			return e.Index <= end.Index && !fits(e.Index, e.Term)
		})
}

// installed returns the end of the newest snapshot, or nil if there is none or raft has not recorded it. An
// installation can fail after the state machine restored the snapshot, but before raft recorded it. Raft must
// then receive the snapshot again, or it would look for the deleted entries in its log.
func (t *Transport) installed() *raftlog.Position {
	end, r := t.snapshot.Load(), t.raft.Load()
	if end != nil && r != nil && r.AppliedIndex() < end.Index {
		return nil
	}
	return end
}

// InSnapshot reports whether the state machine contains a snapshot that includes the log index.
func (t *Transport) InSnapshot(index uint64) bool {
	end := t.snapshot.Load()
	return end != nil && index <= end.Index
}
