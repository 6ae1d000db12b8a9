package raftnet

import (
	"context"

	"github.com/hashicorp/raft"
)

// forgetLeader makes a candidate forget the leader that raft has recorded, so that the candidate can vote for other
// nodes again. It does nothing if this node is not a candidate. The argument is the node's current term.
//
// A node that knows a leader normally votes for nobody else. A follower forgets a silent leader after a
// timeout, but a candidate never does. For example, n3 is receiving a snapshot from the leader n1 when n1 and
// n2 lose power. n3 becomes a candidate, and then installs the snapshot, which records n1 as its leader. If
// only n2 returns, neither node can win: n3 refuses to vote for n2, and n2 refuses n3's shorter log.
//
// So forgetLeader hands raft a heartbeat with an empty sender. Raft records the sender of a heartbeat as its
// leader, so the node ends up as a follower without a leader. Its term and vote stay the same, so this cannot
// cause a second leader.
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
