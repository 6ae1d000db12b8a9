package raftnet

import (
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// withReceiver connects a sender to a transport that receives snapshots. The test plays the raft behind that.
func withReceiver(t *testing.T, test func(t *testing.T, from, to *Transport)) {
	check.Bubble(t, func(t *testing.T) {
		net := memnet.New()
		to := transportOn(t, net, "b")
		snaps := check.Must(snapshots.New(vfs.NewMem(), "snapshots", nil))
		to.receiver.Store(newReceiver(snaps, func() uint64 { return 0 }, hclog.NewNullLogger()))
		test(t, transportOn(t, net, "a"), to)
	})
}

// sendInBackground sends a snapshot, and reports whether the leader has heard of a success.
func sendInBackground(from *Transport, end raftlog.Position) <-chan bool {
	succeeded := make(chan bool, 1)
	go func() {
		request := &raft.InstallSnapshotRequest{Term: 4, LastLogIndex: end.Index, LastLogTerm: end.Term, Size: 100}
		var answer raft.InstallSnapshotResponse
		err := from.InstallSnapshot("b", "b", request, &answer, &stream{left: 100})
		succeeded <- err == nil && answer.Success
	}()
	return succeeded
}

// The node has a snapshot up to index 10, and entries of term 3 from there to 20.
func TestASnapshotIsInstalledOnlyIfItsLastEntryIsMissing(t *testing.T) {
	for name, c := range map[string]struct {
		end       raftlog.Position
		installed bool
	}{
		"inside the snapshot": {raftlog.Position{Index: 9, Term: 2}, false},
		"inside the log":      {raftlog.Position{Index: 15, Term: 3}, false},
		"at its end":          {raftlog.Position{Index: 20, Term: 3}, false},
		"another term":        {raftlog.Position{Index: 15, Term: 4}, true},
		"after the log":       {raftlog.Position{Index: 21, Term: 3}, true},
	} {
		t.Run(name, func(t *testing.T) {
			withReceiver(t, func(t *testing.T, from, to *Transport) {
				to.SetSnapshot(raftlog.Position{Index: 10, Term: 3})
				to.entry.Store(new(func(index uint64) *raft.Log {
					if index <= 10 || index > 20 {
						return nil
					}
					return &raft.Log{Index: index, Term: 3}
				}))
				succeeded := sendInBackground(from, c.end)

				rpc := <-to.Consumer()
				store := to.Snapshots(raft.NewDiscardSnapshotStore())
				_, err := store.Create(1, c.end.Index, c.end.Term, raft.Configuration{}, 1, nil)
				rpc.Respond(&raft.InstallSnapshotResponse{Success: err == nil}, err)

				check.Equal(t, err == nil, c.installed)
				check.True(t, <-succeeded, "the leader goes on after the snapshot")
				check.NoError(t, to.IncomingFailure())
			})
		})
	}
}

// Raft would store the entries from inside the snapshot, and adopt their member lists.
func TestAnAppendThatWaitsForAnInstallationLosesWhatTheSnapshotHas(t *testing.T) {
	withReceiver(t, func(t *testing.T, from, to *Transport) {
		end := raftlog.Position{Index: 10, Term: 3}
		succeeded := sendInBackground(from, end)
		installation := <-to.Consumer()

		late := &raft.AppendEntriesRequest{Term: 4, Entries: logtest.Batch(1, 12, 3)}
		go from.NetworkTransport.AppendEntries("b", "b@b", late, &raft.AppendEntriesResponse{})
		synctest.Wait()

		to.SetSnapshot(end)
		installation.Respond(&raft.InstallSnapshotResponse{Success: true}, nil)
		rpc := <-to.Consumer()
		rpc.Respond(&raft.AppendEntriesResponse{}, nil)

		check.Equal(t, rpc.Command.(*raft.AppendEntriesRequest).Entries[0].Index, 11)
		check.True(t, <-succeeded, "the snapshot is installed")
	})
}
