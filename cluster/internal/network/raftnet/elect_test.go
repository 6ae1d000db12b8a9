package raftnet

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestACandidateStartsAnElectionWhenAsked(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{timeout: Timeout, tune: rarely})
		defer r.stop()
		leader := r.leader(time.Minute)
		n := r.follower()
		n.transport.raft.Store(n.raft)
		for _, other := range r.nodes {
			other.transport.avoidsLeadership.Store(new(func() bool { return true })) // pre-votes fail
		}
		leader.transport.Mute(leader.raft.CurrentTerm())
		for n.raft.State() != raft.Candidate {
			time.Sleep(100 * time.Millisecond)
		}
		term := n.raft.CurrentTerm()
		n.transport.ElectNow(t.Context(), term)
		time.Sleep(time.Second)
		if n.raft.CurrentTerm() == term {
			t.Error("no election")
		}
	})
}

func TestNoElectionWhileAVoteIsBeingStored(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{timeout: Timeout, tune: rarely})
		defer r.stop()
		r.leader(time.Minute)
		time.Sleep(time.Second) // all nodes know the term
		n := r.follower()
		n.transport.raft.Store(n.raft)
		n.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool { // runs in raft's main loop
			if _, ok := o.Data.(raft.RequestVoteRequest); ok {
				time.Sleep(10 * time.Millisecond)
			}
			return false
		}))
		term := n.raft.CurrentTerm()
		n.transport.inject(t.Context(), &raft.RequestVoteRequest{
			RPCHeader:          anonymous,
			Term:               term + 1,
			LeadershipTransfer: true,
		})
		if n.transport.ElectNow(t.Context(), term) {
			t.Error("the node competes with a candidate that has asked first")
		}
	})
}
