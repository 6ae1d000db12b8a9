package raftnet

import (
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// This file lets a node vote for a new voter that it has not heard of yet. Raft refuses any candidate that is not a
// voter in the node's own member list (requestVote in raft.go), even if that list is outdated.
//
// For example, n1 and n2 are the voters. The leader n1 makes n3 a voter, and dies after that entry has reached n3
// but not n2. n2 still has the old list, so it refuses to vote for n3, and could itself win only with the vote of
// the dead n1. So there is no leader, although two of three voters run.
//
// It is safe to vote for such a candidate if its log is longer than this node's, because the candidate then has the
// newer member list (Raft dissertation, 4.1). So before raft sees the request, the transport replaces the
// candidate's id with the id of a voter that raft knows. The request then passes raft's check of the member list,
// and raft still compares the logs.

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
