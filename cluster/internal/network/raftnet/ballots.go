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

// Stable returns the stable store for raft to use. While raft stores a term or a vote, the
// transport answers heartbeats for it. Otherwise a slow voter would cost the winner its
// majority.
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

// nameCandidacy makes a request name its candidate exactly. Raft stores a vote by the field Addr, and
// repeats it to every request of that term with the same value, without a look at its log. But
// another member can get the address, and another disk the id. No two disks campaign under one id
// with the same log, because the log says which of them has the id (joiners.go).
//
// A node's vote for itself, and those that older releases have stored, are plain addresses. They equal
// no such name, so they are never repeated.
func nameCandidacy(r *raft.RequestVoteRequest) {
	candidacy := fmt.Sprintf("%s/%d/%d", r.ID, r.LastLogIndex, r.LastLogTerm)
	r.Addr = []byte(mux.At(candidacy, string(r.Addr)))
}

// DecodePeer implements raft.Transport. It returns the address in the name of a candidacy, so that raft
// still recognizes its former leader, and votes for it at once.
func (t *Transport) DecodePeer(name []byte) raft.ServerAddress {
	_, addr := mux.Split(string(name))
	return raft.ServerAddress(addr)
}

// RequestVote implements raft.Transport. It asks again if the voter takes longer than Timeout: by
// then the voter may have stored its vote, and repeats it without a write.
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
