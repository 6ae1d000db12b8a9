package raftnet

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// The log is only truncated after the state machine has restored the snapshot.
func TestRestoringFSM(t *testing.T) {
	failed := errors.New("failed")
	for _, want := range []error{nil, failed} {
		called := 0
		f := RestoringFSM{failingFSM{err: want}, func() error {
			called++
			return nil
		}}
		if err := f.Restore(nil); !errors.Is(err, want) || (called == 1) != (want == nil) {
			t.Errorf("got %v after %d calls, want %v and one call only without an error",
				err, called, want)
		}
	}
}

type failingFSM struct {
	raft.BatchingFSM
	err error
}

func (f failingFSM) Restore(io.ReadCloser) error { return f.err }

// Raft does not compare the predecessor of entries that directly follow the received snapshot.
// It compares all others.
func TestTransportPassesWhatFollowsOnASnapshot(t *testing.T) {
	check.Leaks(t)
	w := muxtest.Start(t, memnet.New().Node("a"), "a")
	tr := newTransport(w.RaftLayer(), hclog.NewNullLogger(), 5*time.Second)
	defer tr.Close()
	got := make(chan raft.AppendEntriesRequest, 1)
	go func() {
		for {
			select {
			case rpc := <-tr.Consumer():
				got <- *rpc.Command.(*raft.AppendEntriesRequest)
				rpc.Respond(&raft.AppendEntriesResponse{}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	for _, c := range []struct {
		snapshot *raftlog.Position
		want     uint64
	}{{nil, 9}, {&raftlog.Position{Index: 9, Term: 2}, 9}, {&raftlog.Position{Index: 8, Term: 3}, 9}, {&raftlog.Position{Index: 9, Term: 3}, 0}} {
		tr.snapshot.Store(c.snapshot)
		request := &raft.AppendEntriesRequest{
			Term:              3,
			PrevLogEntry:      9,
			PrevLogTerm:       3,
			LeaderCommitIndex: 20,
			Entries:           logtest.Batch(10, 11, 3),
		}
		if err := tr.AppendEntries("a", "a", request, new(raft.AppendEntriesResponse)); err != nil {
			t.Fatal(err)
		}
		r := <-got
		if r.PrevLogEntry != c.want || (r.PrevLogTerm != 0) != (c.want != 0) {
			t.Errorf("with %v raft compares %d of term %d", c.snapshot, r.PrevLogEntry, r.PrevLogTerm)
		}
		if r.LeaderCommitIndex != 11 {
			t.Errorf("commits up to %d, was sent 11; want 11", r.LeaderCommitIndex)
		}
	}
	w.Close()
}
