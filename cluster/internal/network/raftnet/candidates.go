package raftnet

import (
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// A raft node refuses to vote for a candidate that is not a voter in the node's own member list (requestVote
// in raft.go). But that list may be outdated. For example, n1 and n2 are the voters. The leader n1 promotes
// n3, and dies when n3 has that entry but n2 does not. n3 needs the vote of n2, which refuses n3 as a
// non-voter. n2 needs the vote of the dead n1. So there is no leader, although two of three voters run.
//
// A candidate with a longer log has the newer member list, so a node may vote for it (Raft dissertation,
// 4.1). The transport therefore shows such a candidate to raft under the id of a known voter. Raft still
// compares the logs.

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
