package raftnet

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// readQuorum lets the leader check, before a linearizable read, that a majority still follows it. Each check
// is called a round, and has a number. readQuorum records the latest round that each peer has confirmed.
//
// A peer confirms a round by answering an append that was sent after the round began. For example, the answer
// to an append that was sent between the starts of rounds 7 and 8 confirms round 7, but never round 8. No
// clock is involved, so neither a late answer nor a paused process can confirm a round wrongly.
type readQuorum struct {
	rounds atomic.Uint64 // number of rounds so far

	mu     sync.Mutex
	newest map[raft.ServerID]confirmation
	heard  chan struct{} // closed when a later round is confirmed
}

// confirmation records that a peer knew of no later term than term when it received an append
// that was sent after the round began.
type confirmation struct{ term, round uint64 }

func newReadQuorum() *readQuorum {
	return &readQuorum{newest: map[raft.ServerID]confirmation{}, heard: make(chan struct{})}
}

// begin starts a round. Only appends sent from now on can confirm it.
func (a *readQuorum) begin() (round uint64) { return a.rounds.Add(1) }

// latest returns the round that an append sent now confirms.
func (a *readQuorum) latest() (round uint64) { return a.rounds.Load() }

func (a *readQuorum) add(from raft.ServerID, answer confirmation) {
	a.mu.Lock()
	last := a.newest[from]
	if answer.term > last.term || answer.term == last.term && answer.round > last.round {
		a.newest[from] = answer
		close(a.heard)
		a.heard = make(chan struct{})
	}
	a.mu.Unlock()
}

// majority reports whether a majority of the voters, including self, has confirmed the round.
func (a *readQuorum) majority(self raft.ServerID, servers []raft.Server, want confirmation) bool {
	a.mu.Lock()
	defer a.mu.Unlock()

	voters, answered := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if got := a.newest[s.ID]; s.ID == self || got.term == want.term && got.round >= want.round {
			answered++
		}
	}

	return answered > voters/2
}

// await returns true once a majority has confirmed the round, and false if ctx ends.
func (a *readQuorum) await(ctx context.Context, self raft.ServerID, servers []raft.Server, want confirmation) bool {
	for {
		a.mu.Lock()
		heard := a.heard
		a.mu.Unlock()
		if a.majority(self, servers, want) {
			return true
		}
		select {
		case <-heard:
		case <-ctx.Done():
			return false
		}
	}
}
