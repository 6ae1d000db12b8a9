package raftnet

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// This file keeps old log entries from outliving the installation of a snapshot. A follower's log may hold
// uncommitted entries from a deposed leader, and raft does not delete them all when it installs a snapshot.
// The node could later treat them as valid: it could replicate them as a leader, adopt a member list from
// them at its next start, or commit them when an admin makes it the only member.
//
// So kgs deletes the whole log after restoring a snapshot (Raft paper, figure 13). That loses no committed
// entry, because a node installs a snapshot only if its log lacks the snapshot's last entry.
//
// Raft does not notice the deletion. It would try to compare new entries with the deleted ones, fail to read
// them, and reject every append. The leader would then resend the snapshot forever (raft#697).
// Transport.adjust and emptiedLog prevent that.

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

// emptiedLog wraps the log store so that raft accepts new entries after an installed snapshot has emptied the
// log. Raft may still believe that it has the deleted entries, and would reject every append when it cannot
// read them. So while the log is empty, emptiedLog makes up the first entry after the snapshot, with term 0.
// That term conflicts with the leader's entry, so raft drops what it remembers and stores the leader's
// entries.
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

// beginsWithin reports whether an append overlaps or directly follows this node's snapshot, whose last entry
// is end. It also checks that the append agrees with the snapshot: an entry at end.Index must have the term
// end.Term, and no earlier entry may have a later term.
func beginsWithin(r *raft.AppendEntriesRequest, end raftlog.Position) bool {
	fits := func(index, term uint64) bool { return term == end.Term || index < end.Index && term < end.Term }
	return r.PrevLogEntry <= end.Index && fits(r.PrevLogEntry, r.PrevLogTerm) &&
		!slices.ContainsFunc(r.Entries, func(e *raft.Log) bool {
			return e.Index <= end.Index && !fits(e.Index, e.Term)
		})
}

// installed returns the index and term at which the newest snapshot ends. It returns nil if there is no
// snapshot, or if its installation is incomplete: the state machine has restored the snapshot, but raft has
// not recorded it. An installation can fail between these steps. The node must then accept the snapshot
// again, or raft would look for log entries that the restore has deleted.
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
