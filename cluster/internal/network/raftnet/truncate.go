package raftnet

import (
	"io"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// When a follower installs a snapshot, kgs deletes the follower's whole log (Raft paper, figure 13). Raft alone
// would keep part of the log, which may hold uncommitted entries from a deposed leader. The node could later treat
// those entries as valid: it could replicate them as a leader, adopt a member list from them at its next start, or
// commit them when an admin makes it the only member.
//
// The deletion loses no committed entry. Suppose that the snapshot ends with entry 100, and so covers all committed
// entries up to there. The follower installs it only if its own entry 100 is missing or differs. If that entry is
// missing, the log has no later entries. If it differs, it was never committed, and neither were the entries after
// it.
//
// Raft does not notice the deletion. It would try to compare new entries with the deleted ones, fail to read
// them, and reject every append. The leader would then resend the snapshot forever (raft#697).
// Transport.adjust and snapshotLog.GetLog prevent that.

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

// SetSnapshot records the end of the newest snapshot that the state machine contains.
func (t *Transport) SetSnapshot(end raftlog.Position) { t.snapshot.Store(&end) }

// beginsWithin reports whether an append overlaps or directly follows this node's snapshot, and agrees with it. If
// so, the caller can drop the append's entries that the snapshot already covers. The second argument is the
// position of the snapshot's last entry.
//
// For example, the snapshot ends with entry 100 of term 3. The append must then begin at entry 101 or earlier. It
// disagrees with the snapshot if its entry 100 has a term other than 3, or an earlier entry has a term above 3.
func beginsWithin(r *raft.AppendEntriesRequest, end raftlog.Position) bool {
	fits := func(index, term uint64) bool { return term == end.Term || index < end.Index && term < end.Term }
	return r.PrevLogEntry <= end.Index && fits(r.PrevLogEntry, r.PrevLogTerm) &&
		!slices.ContainsFunc(r.Entries, func(e *raft.Log) bool {
			return e.Index <= end.Index && !fits(e.Index, e.Term)
		})
}

// installed returns the index and term of the last entry in this node's newest snapshot, or nil if there is no
// snapshot.
//
// It also returns nil while that snapshot is only half installed: the node has loaded the data and deleted its log,
// but raft has not recorded the snapshot yet. If the installation fails at that point, raft keeps looking for the
// deleted entries, so the leader must send the snapshot again. The node must not refuse that second attempt on the
// grounds that it already has the snapshot.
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
