package raftnet

import (
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// ContinueAfterSnapshots wraps raft's log, so that replication can continue where a snapshot ends. The snapshot's
// sender retains the entries that follow it (retention.go), and its receiver accepts them (truncate.go).
func (t *Transport) ContinueAfterSnapshots(log raft.LogStore) raft.LogStore {
	return snapshotLog{log, t.retention, &t.snapshot}
}

type snapshotLog struct {
	raft.LogStore
	retention *retention
	snapshot  *atomic.Pointer[raftlog.Position] // end of the newest snapshot
}

// StoreLogs counts the bytes of the entries, for the limits of the retention.
func (l snapshotLog) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		l.retention.logged.Add(uint64(len(e.Data)))
	}
	return l.LogStore.StoreLogs(entries)
}

// DeleteRange keeps a compaction from deleting entries that a follower will need after a snapshot. To delete entries
// regardless, use the underlying LogStore.
func (l snapshotLog) DeleteRange(first, last uint64) error {
	end, err := l.LastIndex()
	if err != nil {
		return err
	}
	if last >= end { // a truncation, not a compaction
		return l.LogStore.DeleteRange(first, last)
	}

	// Raft may yet choose the newest snapshot, and then needs its last entry; see retention.begin.
	if newest := l.snapshot.Load(); newest != nil {
		last = min(last, newest.Index-1)
	}
	return l.LogStore.DeleteRange(first, l.retention.deletable(last))
}

// GetLog lets raft accept new entries after kgs has deleted the whole log, which kgs does when it installs a
// snapshot.
//
// For example, a follower's log ends at entry 120, and the follower installs a snapshot that ends at 100. Raft
// still believes that it has entries up to 120. When the leader sends entry 101, raft reads its own entry 101
// to compare the two. That read would fail, and raft would reject the append. So while the log is empty,
// GetLog returns a fake entry 101 with term 0. Raft sees that the terms differ, forgets entries 101 to 120,
// and stores the leader's entries.
func (l snapshotLog) GetLog(index uint64, entry *raft.Log) error {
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
