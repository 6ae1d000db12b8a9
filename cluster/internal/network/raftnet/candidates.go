package raftnet

import (
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// Raft rejects a candidate that is not a voter in its own configuration (requestVote in
// raft.go). But this configuration may be outdated. Suppose that a node was made a voter with
// the votes of others, and then the power failed. That node has the longer log, so it cannot
// vote for this one, and raft would not let this one vote for it: there would never be a
// leader. A candidate with a longer log has the newer configuration, so this node may vote for
// it (Raft dissertation, 4.1). Raft still compares the logs.

// votersID returns the id by which raft should judge a candidate: that of a voter if the
// candidate is not a voter in this node's log but has a longer log; otherwise its own.
func (n node) votersID(candidate []byte, last raftlog.Position) []byte {
	var voter []byte
	for _, s := range n.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		if string(s.ID) == string(candidate) {
			return candidate
		}
		voter = []byte(s.ID)
	}

	if voter == nil || !n.logEnd().Before(last) {
		return candidate
	}
	return voter
}

// logEnd returns the position of the last entry in raft's log or snapshot.
func (n node) logEnd() raftlog.Position {
	var entry raft.Log
	if index := n.raft.LastIndex(); n.logs.GetLog(index, &entry) == nil {
		return raftlog.Position{Index: index, Term: entry.Term}
	}
	if end := n.snapshot.Load(); end != nil {
		return *end
	}
	return raftlog.Position{}
}
