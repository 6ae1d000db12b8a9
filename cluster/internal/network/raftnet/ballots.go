package raftnet

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
)

// A voter stores the term and then its vote, with two syncs each. Raft does not expect that to
// take long.

// voteAttempts is how often a candidate waits for a voter for Timeout.
const voteAttempts = 3

// Stable wraps the store in which raft keeps its term and vote, so that the transport knows when raft is writing to
// it. Raft cannot answer heartbeats during such a write, so the transport answers them instead.
//
// That matters right after an election, when a voter with a slow disk may still be storing its vote. Without those
// answers, the new leader would hear nothing from that voter, and could lose its majority.
func (t *Transport) Stable(stable raft.StableStore) raft.StableStore {
	return watchedStable{stable, t}
}

type watchedStable struct {
	raft.StableStore
	transport *Transport
}

func (s watchedStable) Set(key, value []byte) error {
	s.transport.writing.Store(true)
	defer s.transport.writing.Store(false)

	return s.StableStore.Set(key, value)
}

func (s watchedStable) SetUint64(key []byte, value uint64) error {
	s.transport.writing.Store(true)
	defer s.transport.writing.Store(false)

	return s.StableStore.SetUint64(key, value)
}

// nameCandidacy keeps this node from voting for two candidates in one term. It adds the candidate's id and
// last log index and term to the Addr field of an incoming vote request, so that Addr identifies the
// candidate.
//
// Raft remembers a vote only by Addr, and grants every further request with the same term and Addr, without
// comparing logs. For example, n3 votes for n1, n1 crashes, and n2 restarts at the address of n1. With plain
// addresses, n3 would vote for n2 as well.
//
// The id alone would not be enough, because a new node can reuse the id of a removed node. But if both of those
// nodes campaign, their last log entries differ. The reason is that a node campaigns only if its own log says that
// the id belongs to this very node, and the same log cannot say that about both.
func nameCandidacy(r *raft.RequestVoteRequest) {
	candidacy := fmt.Sprintf("%s/%d/%d", r.ID, r.LastLogIndex, r.LastLogTerm)
	// A node's vote for itself, and a vote stored by an older release, have a plain address. That never
	// equals this extended Addr, so raft grants no further vote in their term.
	r.Addr = []byte(mux.At(candidacy, string(r.Addr)))
}

// DecodePeer implements raft.Transport: it returns the plain network address in a request's Addr field. In a vote
// request, the transport has added the candidate's identity to that field (see nameCandidacy), and DecodePeer
// removes the identity again.
//
// Raft needs the plain address to recognize its current leader. A node that knows a leader normally votes only for
// that leader. If the identity stayed in, the addresses would not match, and the node would refuse to re-elect its
// own leader.
func (t *Transport) DecodePeer(name []byte) raft.ServerAddress {
	_, addr := mux.Split(string(name))
	return raft.ServerAddress(addr)
}

// RequestVote implements raft.Transport. It retries if the voter takes longer than Timeout. A voter with a
// slow disk may have stored its vote by then, and answers the retry without another write.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	// No pre-vote precedes an election that a TimeoutNow has started.
	if !t.MayCampaign() || t.hasForfeited(args.Term) {
		resp.Term = args.Term
		return nil // not granted
	}

	ask := func() error {
		return t.NetworkTransport.RequestVote(id, memberAddress(id, target), args, resp)
	}

	for attempt := 1; ; attempt++ {
		start := time.Now()
		err := skipStale(ask)

		timedOut := err != nil && time.Since(start) >= Timeout
		if !timedOut || attempt == voteAttempts || !t.campaignsIn(args.Term) {
			return err
		}
	}
}

func (t *Transport) campaignsIn(term uint64) bool {
	r := t.raft.Load()
	return r != nil && r.State() == raft.Candidate && r.CurrentTerm() == term
}
