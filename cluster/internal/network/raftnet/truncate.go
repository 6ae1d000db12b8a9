package raftnet

import (
	"io"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
)

// After a node has received a snapshot from another node, its log may contain entries before
// the end of the snapshot that were never committed: those of a deposed leader. Raft only
// deletes the oldest of them. Two things could go wrong with the rest:
//
//   - As a leader, the node might later send them to a lagging node as if they were committed.
//     So they are deleted once the machine has the snapshot (Raft, section 7).
//   - If the log reaches the end of the snapshot or beyond, and differs there, the node would
//     reject everything that follows the snapshot, and receive the snapshot again, forever
//     (raft#697). Letting raft delete the whole log (raft.MonotonicLogStore) does not help,
//     because raft still believes in its last entry. So the transport tells raft not to compare
//     the previous entry if a leader's entries directly follow the snapshot. This is safe: the
//     end of the snapshot is committed, and all later entries are compared one by one.
//
// The second problem also affects a node's own snapshots. The entries before their last one are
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

// TruncateAfterSnapshot makes the log and the transport consistent with the newest snapshot. It is
// idempotent, and harmless for a snapshot of the node's own. Call it at each start too, in case of
// an earlier crash before it.
func (t *Transport) TruncateAfterSnapshot(snaps *snapshots.Store, log raft.LogStore) error {
	all, err := snaps.List()
	if err != nil || len(all) == 0 {
		return err
	}
	end := raftlog.Position{Index: all[0].Index, Term: all[0].Term}
	t.SetSnapshot(end)
	return raftlog.Truncate(log, end)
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
