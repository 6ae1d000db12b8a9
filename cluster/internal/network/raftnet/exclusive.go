package raftnet

import (
	"errors"

	"github.com/hashicorp/raft"
)

// Raft takes its own snapshots on one goroutine and installs received ones on another, and
// treats the one that ends last as the newest (setLastSnapshot). If that is the older one, the
// node forgets where its log continues. It then rejects the entries that follow, and every
// snapshot between the two. So a node never takes and installs a snapshot at the same time.

var errInstalling = errors.New("a snapshot from another node is being installed")

// FSM returns the machine for raft to use. Its snapshots never overlap with the installation of
// a received one.
func (t *Transport) FSM(machine raft.BatchingFSM) raft.BatchingFSM {
	return exclusiveFSM{trackedFSM{machine, t}, t.snapshotting}
}

type exclusiveFSM struct {
	raft.BatchingFSM
	snapshotting chan struct{}
}

// Snapshot cannot wait for an installation, which needs raft's FSM goroutine too. Raft tries
// again at its next interval.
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
