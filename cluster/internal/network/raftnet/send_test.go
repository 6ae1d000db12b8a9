package raftnet

import (
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

var errCompacted = errors.New("the log lacks an entry")

// compactedState is a snapshot whose entries were compacted while it was measured.
type compactedState struct{ io.ReadCloser }

func (compactedState) Measure(func(int64) error) (int64, error) { return 1, nil }

func (compactedState) Label(func(uint64) *raft.Log) (raft.SnapshotMeta, error) {
	return raft.SnapshotMeta{}, errCompacted
}

func TestOnlyAWantedSnapshotMissesItsEntries(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		transport := transportOn(t, memnet.New(), "a")
		transport.entry.Store(new(func(uint64) *raft.Log { return nil }))

		for isWanted, want := range map[bool]error{true: errCompacted, false: errUnwanted} {
			transport.unreachable.wanted.Store(new(func(raft.ServerID, uint64) bool { return isWanted }))
			err := transport.InstallSnapshot("b", "b", &raft.InstallSnapshotRequest{Term: 1}, &raft.InstallSnapshotResponse{}, compactedState{})
			check.ErrorIs(t, err, want)
		}
	})
}
