package raftnet

import (
	"slices"

	"github.com/hashicorp/raft"
)

// This file keeps a candidate from winning without a majority when its member list changes during an election. Raft
// computes the number of votes that it needs only once, before the pre-vote. But it then requests votes from the
// voters in its latest list (runCandidate in raft.go). For example, a candidate needs two votes of three, then
// receives a list of five voters, and wins with two of five.
//
// So a candidate whose member list changes forfeits its next election: it asks for no votes in that term.
//
// A candidate can receive a new list in two ways. One is a snapshot, which always counts as a new list. The other
// is an append from the leader, if a delayed leadership transfer (TimeoutNow) has made the node a candidate.

// A candidate that forfeits an election asks no other node for a vote, but raft may still count the
// candidate's own vote. Could the candidate win with that vote alone? Only if the member list had a single
// voter when the election began, and that is safe:
//
//   - If the single voter is the candidate, the win is legitimate. The list cannot have changed, because no
//     other node can lead and send a new list.
//   - If the single voter is another node, the candidate is a non-voter, and gets no vote at all. A non-voter
//     does not vote for itself, and the transport sends no vote or pre-vote requests for it. (A non-voter
//     campaigns only if a delayed leadership transfer reaches it.)

// forfeitIfCandidate must be called when the member list changes. Raft's main loop waits for the call, so
// the role and the term are settled.
func (t *Transport) forfeitIfCandidate() {
	if r := t.raft.Load(); r != nil && r.State() == raft.Candidate {
		// Ask for no votes in the next term. Raft may already have computed how many votes it needs in that term,
		// using the old member list.
		//
		// This precaution is sometimes needless: the node may become a follower first, and compute the number anew
		// when it campaigns later. That costs one extra election, and is rare, because candidates seldom receive a
		// member list or a snapshot.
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
