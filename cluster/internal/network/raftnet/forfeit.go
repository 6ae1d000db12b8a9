package raftnet

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Raft computes how many votes it needs when a node becomes a candidate, before the pre-vote (runCandidate in
// raft.go). It asks for the votes later, using the member list that it has by then. In between, the leader
// can send the candidate another list: in a snapshot, or in an append after a late TimeoutNow. For example, a
// candidate needs two votes of three, stores a list of five voters, and wins with two of five.
//
// So a candidate whose member list changes forfeits its next election: it asks for no votes in that term.
//
// A forfeit cannot stop a candidate that needs only its own vote, because its list had a single voter. But
// both such cases are safe:
//
//   - The candidate is that voter. Then no other node can lead and send it a new list.
//   - Another node is that voter. Then the candidate is a non-voter, which a TimeoutNow made campaign. The
//     transport sends neither vote nor pre-vote requests for a non-voter, so the candidate gets no vote.
//
// The forfeit remains if the node becomes a follower again. If the node later campaigns in the forfeited
// term, that election fails, and the cluster needs a second one. That is rare, because a candidate rarely
// stores a member list, or installs a snapshot, which always counts as a new list.

// forfeitIfCandidate must be called when the member list changes. Raft's main loop waits for the call, so
// the role and the term are settled.
func (t *Transport) forfeitIfCandidate() {
	if r := t.raft.Load(); r != nil && r.State() == raft.Candidate {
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
