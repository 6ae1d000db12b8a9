package raftnet

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// This file keeps a delayed snapshot from undoing a membership change. Raft adopts the member list of every
// snapshot that it installs, even if its log has a later list. For example, a snapshot with three voters is
// delayed, and meanwhile the follower stores a list with five. Installing the snapshot would take the
// follower back to three voters.
//
// So a follower skips a snapshot if it already has the snapshot's last entry. It still reports success, which
// correctly tells the leader that the follower has the log up to that entry.
//
// The leader also checks for that entry before it sends a snapshot, but that check is not enough. The
// follower can get the entry after the check, and releases up to 0.11.0 do not always check.

var errRedundant = errors.New("this node has the last entry of the snapshot")

// Snapshots returns the snapshot store for raft to use.
func (t *Transport) Snapshots(store raft.SnapshotStore) raft.SnapshotStore {
	return refusingStore{store, t}
}

// refusingStore refuses the received snapshots that would take the node back.
type refusingStore struct {
	raft.SnapshotStore
	transport *Transport
}

// Create is raft's first step of an installation. It runs on raft's main loop, so no append comes
// between the decision and the installation.
func (s refusingStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, peers raft.Transport) (raft.SnapshotSink, error) {
	// The node takes no snapshot of its own while one is offered; see exclusive.go.
	if offer := s.transport.offered.Load(); offer != nil {
		if s.transport.hasEntry(index, term) {
			offer.isRedundant.Store(true)
			return nil, errRedundant
		}

		// An older release may have taken the sender back to an old list; see lists.go.
		if _, committed := s.transport.latestLists(); membersIndex < committed {
			return nil, fmt.Errorf("it has the member list of log entry %d, but this node has that of entry %d; restart the leader", membersIndex, committed)
		}
	}
	return s.SnapshotStore.Create(version, index, term, members, membersIndex, peers)
}

// hasEntry reports whether raft has a committed entry, in its snapshot or in its log.
func (t *Transport) hasEntry(index, term uint64) bool {
	if end := t.installed(); end != nil && index <= end.Index {
		return true
	}

	entry := (*t.entry.Load())(index)
	return entry != nil && entry.Term == term
}
