package raftnet

import (
	"slices"

	"github.com/hashicorp/raft"
)

// This file keeps a candidate from winning without a majority when its member list changes during an
// election. Raft computes how many votes it needs before the pre-vote, but asks for the votes afterwards,
// from its latest list (runCandidate in raft.go). In between, a snapshot can bring a new list. So can an
// append, if a late leadership transfer (TimeoutNow) started the election. For example, a candidate needs two
// votes of three, receives a list of five voters, and wins with two of five.
//
// So a candidate whose member list changes forfeits its next election: it asks for no votes in that term.

// A candidate that gives up an election asks no other node for a vote, but raft may still count the candidate's
// own vote. One vote is a majority only if the member list had a single voter when the election began. That
// case is safe too:
//
//   - If the single voter is the candidate, the win is legitimate. The list cannot have changed, because no
//     other node can lead and send a new list.
//   - If the single voter is another node, the candidate is a non-voter, which campaigns only because a
//     leadership transfer (TimeoutNow) reached it late. It gets no vote at all: a non-voter does not vote for
//     itself, and the transport sends no vote or pre-vote requests for it.

// forfeitIfCandidate must be called when the member list changes. Raft's main loop waits for the call, so
// the role and the term are settled.
func (t *Transport) forfeitIfCandidate() {
	if r := t.raft.Load(); r != nil && r.State() == raft.Candidate {
		// Ask for no votes in the next term, because raft may have computed the majority from the old member
		// list. This stays in force even if the node becomes a follower and only later campaigns in that term.
		// The cluster then needs one extra election. That is rare, because a candidate seldom receives a member
		// list or a snapshot (which always counts as a new list).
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
