package raftnet

import (
	"slices"

	"github.com/hashicorp/raft"
)

// This file keeps a candidate from winning without a majority when its member list changes during an election. Raft
// computes the size of a majority before the pre-vote, and does not update it. But it then requests votes from the
// voters in its latest list (runCandidate in raft.go). For example, a candidate needs two votes of three, then
// receives a list of five voters, and wins with two of five.
//
// So a candidate whose member list changes forfeits the election: it asks for no votes in the next term.
//
// A candidate's list can change in two ways:
//
//   - The candidate installs a snapshot. Every snapshot counts as a change.
//   - The leader of the current term sends a new list in an append. Such an append normally turns a candidate back
//     into a follower, but not if a leadership transfer (TimeoutNow) has made the node a candidate.

// A candidate that forfeits an election asks no other node for a vote, but raft may still count the candidate's own
// vote. One vote is a majority only if the member list had a single voter when the election began. That case is
// safe, whoever the voter is:
//
//   - If the single voter is the candidate, the win is legitimate. The list cannot have changed, because no
//     other node can lead and send a new list.
//   - If the single voter is another node, the candidate is a non-voter, which campaigns only if a delayed
//     leadership transfer reaches it. It gets no vote at all: a non-voter does not vote for itself, and the
//     transport sends no vote or pre-vote requests for it.

// forfeitIfCandidate must be called when the member list changes. Raft's main loop waits for the call, so
// the role and the term are settled.
func (t *Transport) forfeitIfCandidate() {
	if r := t.raft.Load(); r != nil && r.State() == raft.Candidate {
		// Ask for no votes in the next term. A candidate raises its term only after the pre-vote, so the election
		// that raft is preparing may be for that term, with a majority computed from the old member list.
		//
		// If raft starts over before it reaches that term, it uses the new list, and forfeiting was needless. That
		// costs one extra election, and is rare, because candidates seldom receive a member list or a snapshot.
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
