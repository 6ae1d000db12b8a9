package raftnet

import (
	"slices"

	"github.com/hashicorp/raft"
)

// Raft computes how many votes it needs when it becomes a candidate, before the pre-vote (runCandidate in
// raft.go). It asks for the votes later, by the member list that it has then. In between, a candidate can
// get another list from the leader of its term: in a snapshot, or in an append after a late TimeoutNow. For
// example, it needs two votes of three, stores a list of five voters, and wins with two of five.
//
// So a candidate whose member list changes forfeits its next election: it asks for no votes in that term.
//
// That would not stop a candidate that needs one vote, its own. But then its list had one voter. If that is the
// candidate, no other node can lead and send it a list. If it is another node, the candidate is no voter.
// Raft obeys a TimeoutNow even then, so the transport asks for nothing, and the pre-vote never succeeds.
//
// The forfeit stays if the node becomes a follower again. If that node then campaigns first in the next
// term, the cluster needs a second election. That takes a candidate that stores a member list, which is rare.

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
