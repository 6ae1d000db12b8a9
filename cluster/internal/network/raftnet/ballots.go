package raftnet

import (
	"time"

	"github.com/hashicorp/raft"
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

// RequestVote implements raft.Transport. It asks again if the voter takes longer than Timeout: by
// then the voter may have stored its vote, and repeats it without a write.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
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
