package raftnet

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
)

type emptyFSM struct{ raft.BatchingFSM }

func (emptyFSM) Snapshot() (raft.FSMSnapshot, error) { return &raft.MockSnapshot{}, nil }

func TestNoOwnSnapshotDuringAnInstallation(t *testing.T) {
	transport := &Transport{snapshotting: make(chan struct{}, 1)}
	machine := transport.FSM(emptyFSM{})
	transport.snapshotting <- struct{}{}
	if _, err := machine.Snapshot(); !errors.Is(err, errInstalling) {
		t.Fatalf("got %v, want %v", err, errInstalling)
	}
	<-transport.snapshotting
	for i := range 2 {
		snapshot, err := machine.Snapshot()
		if err != nil {
			t.Fatalf("snapshot %d after the installation: %v", i, err)
		}
		snapshot.Release()
	}
}
