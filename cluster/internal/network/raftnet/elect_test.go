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
		n.transport.ElectNow(t.Context())
		if time.Sleep(time.Second); n.raft.CurrentTerm() == term {
			t.Error("no election")
		}
	})
}
