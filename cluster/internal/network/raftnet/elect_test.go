package raftnet

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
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

// An answer in the leader's term would confirm its reads.
func TestAWritingNodeAnswersNoHeartbeatOfAnEarlierTerm(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{timeout: Timeout, tune: rarely})
		defer r.stop()
		leader := r.leader(time.Minute)
		time.Sleep(time.Second) // all nodes know the term
		term := leader.raft.CurrentTerm()

		n := r.follower()
		n.transport.raft.Store(n.raft)
		n.disk.Plan(logtest.Fault{Before: time.Second})
		leader.raft.Apply(nil, 0)
		synctest.Wait()

		heartbeat := func(term uint64) (answer raft.AppendEntriesResponse) {
			request := &raft.AppendEntriesRequest{RPCHeader: headerOf(leader.id, leader.id), Term: term}
			check.NoError(t, leader.transport.AppendEntries(raft.ServerID(n.id), raft.ServerAddress(n.id), request, &answer))
			return answer
		}

		check.True(t, heartbeat(term).Success, "the leader's heartbeat is accepted")
		check.True(t, n.transport.writing.Load(), "the node is still writing")

		answer := heartbeat(term - 1)
		check.False(t, answer.Success, "a deposed leader's heartbeat is accepted")
		check.Equal(t, answer.Term, term)
	})
}
