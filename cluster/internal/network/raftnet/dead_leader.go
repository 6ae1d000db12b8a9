package raftnet

import (
	"context"

	"github.com/hashicorp/raft"
)

// forgetLeader turns a candidate that still knows a leader into a follower without one. term is the
// candidate's current term.
//
// A node refuses all votes while it knows a leader, and raft forgets a silent leader only in a follower
// (runFollower in raft.go). But a candidate can learn of a leader without becoming a follower. For example,
// n1 and n2 lose power while n3 writes a snapshot from the leader n1. n3 becomes a candidate, and then
// installs the snapshot, which records n1 as its leader. When only n2 returns, n3 refuses to vote for n2
// forever, and n2 refuses n3's shorter log.
//
// forgetLeader sends raft a heartbeat without a sender. That changes neither the term nor the vote, so it
// cannot cause a second leader.
//
// Test: TestACandidateForgetsADeadLeader in test/cluster/leadership.
func (t *Transport) forgetLeader(term uint64) {
	r := t.raft.Load()
	if r == nil || r.State() != raft.Candidate {
		return
	}

	if leader, _ := r.LeaderWithID(); leader != "" {
		t.inject(context.Background(), &raft.AppendEntriesRequest{RPCHeader: anonymous, Term: term}) // Close ends the wait
	}
}
