package raftnet

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Only a leader whose disk was rolled back sends such an entry. The follower must not acknowledge it.
func TestASnapshotContainsNoEntryOfALaterTerm(t *testing.T) {
	var tr Transport
	tr.SetSnapshot(raftlog.Position{Index: 7, Term: 3})
	r := &raft.AppendEntriesRequest{Term: 4, PrevLogEntry: 5, PrevLogTerm: 3, Entries: commands(4, 6)}
	tr.adjust(r)
	if IsHeartbeat(r) {
		t.Error("raft gets a heartbeat, and acknowledges the entry")
	}
}
