package raftnet

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Raft does not know what the pipeline has sent. A peer that is past a snapshot would refuse it, or go back to it.
func TestPipelineDoesNotOvertakeASnapshot(t *testing.T) {
	for answer, needed := range map[*raft.RPCResponse]bool{&accepts: false, &refuses: true} {
		withPipeline(t, 0, func(r *pipeRig) {
			var resp raft.InstallSnapshotResponse
			r.storing(commands(3, 6, 7))
			go r.InstallSnapshot("peer", "there", &raft.InstallSnapshotRequest{
				Term:         3,
				LastLogIndex: 6,
				LastLogTerm:  3,
			}, &resp, strings.NewReader(""))
			r.receive(*answer, 6, 7)
			if question := r.receive(*answer); question.PrevLogEntry != 6 || resp.Success == needed {
				r.t.Errorf("it asks %+v, and raft hears %+v; want question.PrevLogEntry = 6 and resp.Success != %v",
					question, resp, needed)
			}
			r.storing(commands(3, 8))
			if _, sent := (<-r.Consumer()).Command.(*raft.InstallSnapshotRequest); sent != needed || needed && r.inFlight() > 0 {
				r.t.Errorf("a snapshot: %t, beside %d appends", sent, r.inFlight())
			}
		})
	}
}

func TestEntriesThatTheSnapshotContainsAreNotCompared(t *testing.T) {
	var tr Transport
	tr.SetSnapshot(raftlog.Position{Index: 7, Term: 3})
	across := &raft.AppendEntriesRequest{PrevLogEntry: 5, PrevLogTerm: 3, Entries: commands(3, 6, 7, 8)}
	within := &raft.AppendEntriesRequest{PrevLogEntry: 5, PrevLogTerm: 3, Entries: commands(3, 6), LeaderCommitIndex: 9}
	tr.adjust(across)
	if across.PrevLogEntry != 0 || len(across.Entries) != 1 || across.Entries[0].Index != 8 {
		t.Errorf("got %+v; want PrevLogEntry = 0, 1 entry and Entries[0].Index = 8", across)
	}
	tr.adjust(within)
	if within.PrevLogEntry != 0 || len(within.Entries) != 0 || within.LeaderCommitIndex != 7 {
		t.Errorf("got %+v; want PrevLogEntry = 0, no entries and LeaderCommitIndex = 7", within)
	}
}

func TestASnapshotThatRaftHasNotInstalledReplacesNoEntries(t *testing.T) {
	var tr Transport
	tr.raft.Store(&raft.Raft{})
	tr.SetSnapshot(raftlog.Position{Index: 7, Term: 3})
	question := &raft.AppendEntriesRequest{PrevLogEntry: 7, PrevLogTerm: 3}
	tr.adjust(question)
	if question.PrevLogEntry != 7 {
		t.Errorf("raft would accept %+v, want PrevLogEntry = 7", question)
	}
}
