package raftnet

import (
	"errors"

	"github.com/hashicorp/raft"
)

// This file keeps a node from taking its own snapshot while it installs one from the leader. Raft does the
// two on different goroutines, and treats whichever finishes last as the newest (setLastSnapshot).
//
// For example, a node begins its own snapshot at index 100, installs the leader's snapshot at index 900, and
// then finishes its own. Raft now believes that the node has reached only index 100, so it rejects entry 901.
// The leader falls back to sending another snapshot. But the node's snapshot store already has the snapshot
// at index 900, and refuses any that ends earlier, so the node can get stuck.

var errInstalling = errors.New("a snapshot from another node is being installed")

// FSM returns the state machine for raft to use. Its snapshots never overlap with the installation of a
// received one.
func (t *Transport) FSM(machine raft.BatchingFSM) raft.BatchingFSM {
	return exclusiveFSM{trackedFSM{machine, t}, t.snapshotting}
}

type exclusiveFSM struct {
	raft.BatchingFSM
	snapshotting chan struct{}
}

// Snapshot fails during an installation, and raft retries at its next interval. Waiting would deadlock,
// because the installation also needs raft's FSM goroutine.
func (f exclusiveFSM) Snapshot() (raft.FSMSnapshot, error) {
	snapshot, err := f.BatchingFSM.Snapshot()
	if err != nil {
		return nil, err
	}
	select {
	case f.snapshotting <- struct{}{}:
		return exclusiveSnapshot{snapshot, f.snapshotting}, nil
	default:
		snapshot.Release()
		return nil, errInstalling
	}
}

type exclusiveSnapshot struct {
	raft.FSMSnapshot
	snapshotting chan struct{}
}

// Release is the last step of raft's takeSnapshot, after it has recorded the snapshot and
// compacted the log.
func (s exclusiveSnapshot) Release() {
	s.FSMSnapshot.Release()
	<-s.snapshotting
}
