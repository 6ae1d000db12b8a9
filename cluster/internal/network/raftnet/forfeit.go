package raftnet

import (
	"slices"

	"github.com/hashicorp/raft"
)

// This file keeps a candidate from winning without a majority when its member list changes during an
// election. Raft computes how many votes it needs before the pre-vote, but asks for the votes afterwards,
// from its latest list (runCandidate in raft.go). In between, a snapshot or an append can bring a new list.
// For example, a candidate needs two votes of three, receives a list of five voters, and wins with two of
// five.
//
// So a candidate whose member list changes forfeits its next election: it asks for no votes in that term.

// A candidate forfeits an election by asking for no votes, but it may still vote for itself. Its own vote
// would be enough if it began the election with a member list of only one voter. Even so, it cannot win
// wrongly after the list has changed:
//
//   - If the candidate is that one voter, its list cannot change, because no other node can lead and send it
//     a new list.
//   - If another node is that voter, the candidate is a non-voter that got a late leadership transfer
//     (TimeoutNow). A non-voter does not vote for itself, and the transport sends no vote or pre-vote
//     requests for it.

// forfeitIfCandidate must be called when the member list changes. Raft's main loop waits for the call, so
// the role and the term are settled.
func (t *Transport) forfeitIfCandidate() {
	if r := t.raft.Load(); r != nil && r.State() == raft.Candidate {
		// The node gives up the next term's election even if it becomes a follower in between. If it later
		// campaigns in that term, the election fails, and the cluster needs a second one. That cost is rare,
		// because a candidate rarely stores a member list or installs a snapshot (which always counts as a
		// new list).
		t.forfeited.Store(r.CurrentTerm() + 1)
	}
}

// hasForfeited reports whether this node must not ask for votes in the term. Earlier terms count too: raft
// sends its requests from other goroutines, which may run only after the node has forfeited again.
func (t *Transport) hasForfeited(term uint64) bool { return term <= t.forfeited.Load() }

// isVoter reports whether this node votes according to its latest member list.
func (t *Transport) isVoter() bool {
	e, servers := t.electorate.Load(), t.servers.Load()
	if e == nil || servers == nil {
		return true
	}
	return slices.ContainsFunc((*servers)(), func(s raft.Server) bool { return s.ID == e.Self && s.Suffrage == raft.Voter })
}
