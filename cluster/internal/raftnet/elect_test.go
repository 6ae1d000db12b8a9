package raftnet

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/check"
)

func TestACandidateStartsAnElectionWhenAsked(t *testing.T) {
	for _, name := range []string{"by itself", "by itself again", "by the leader"} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r := newRig(t, rigConfig{timeout: Timeout, tune: rarely})
				defer r.stop()
				leader := r.leader(time.Minute)
				n := r.follower()
				n.transport.raft.Store(n.raft)
				for _, other := range r.nodes {
					other.transport.avoidsLeadership.Store(new(func() bool { return true })) // pre-votes fail
					if name != "by the leader" {
						r.net.CutBoth(n.id, other.id)
					}
				}
				leader.transport.Mute(leader.raft.CurrentTerm())
				for n.raft.State() != raft.Candidate {
					time.Sleep(100 * time.Millisecond)
				}
				if name == "by itself again" {
					n.transport.ElectNow(t.Context())
					time.Sleep(time.Second)
				}
				term := n.raft.CurrentTerm()
				if name != "by the leader" {
					n.transport.ElectNow(t.Context())
				} else if err := leader.transport.HandOver(raft.Server{ID: raft.ServerID(n.id), Address: raft.ServerAddress(n.id)}); err != nil {
					t.Fatal(err)
				}
				if time.Sleep(time.Second); n.raft.CurrentTerm() == term {
					t.Error("no election")
				}
			})
		})
	}
}
