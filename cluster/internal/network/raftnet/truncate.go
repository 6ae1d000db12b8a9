package raftnet

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// When a node installs a snapshot from another node, its log lacks the snapshot's last entry
// (redundant.go), and may have entries that were never committed: those of a deposed leader. Raft only
// deletes the oldest of them. The node deletes them all once the machine has the snapshot (Raft,
// figure 13). Otherwise it could send them as a leader, take a member list from them at its next
// start, or commit them in a recovery.
//
// But raft still believes in the last entry that it has stored. If that is beyond the snapshot, it
// would reject everything that follows the snapshot, and receive the snapshot again, forever
// (raft#697). So the transport tells raft not to compare the previous entry if a leader's entries
// directly follow the snapshot. This is safe: the end of the snapshot is committed, and all later
// entries are compared one by one. And raft finds a placeholder for the first deleted one, which
// differs from every real entry; see emptiedLog.
//
// A node's own snapshots need the former too. The entries before their last one are
// deleted once enough entries follow, even if those are never committed. A new leader that
// asked for one was told "not found", went back to older entries, and finally sent a snapshot
// older than the node's own. The same happens if the leader repeats entries whose answers were
// lost.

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

// emptiedLog shows raft an entry of term 0 after the snapshot while the log is empty. Raft only asks
// for that if it believes in deleted entries, and then replaces them like any that conflict.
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

// SetSnapshot records the end of the newest snapshot that the machine contains.
func (t *Transport) SetSnapshot(end raftlog.Position) { t.snapshot.Store(&end) }

// beginsWithin reports whether an append follows an entry of the snapshot that ends there. The
// leader has the same entries up to that end, because they are committed, unless their terms
// prove otherwise.
func beginsWithin(r *raft.AppendEntriesRequest, end raftlog.Position) bool {
	fits := func(index, term uint64) bool { return term == end.Term || index < end.Index && term < end.Term }
	return r.PrevLogEntry <= end.Index && fits(r.PrevLogEntry, r.PrevLogTerm) &&
		!slices.ContainsFunc(r.Entries, func(e *raft.Log) bool {
			return e.Index <= end.Index && !fits(e.Index, e.Term)
		})
}

// installed returns the end of the newest snapshot if raft knows of it too, and otherwise nil.
// An installation can fail after the machine has the snapshot. Raft must then receive it again,
// or it would look for the entries.
func (t *Transport) installed() *raftlog.Position {
	end, r := t.snapshot.Load(), t.raft.Load()
	if end != nil && r != nil && r.AppliedIndex() < end.Index {
		return nil
	}
	return end
}

// InSnapshot reports whether the machine contains a snapshot that includes the log index.
func (t *Transport) InSnapshot(index uint64) bool {
	end := t.snapshot.Load()
	return end != nil && index <= end.Index
}
