package raftnet

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// withVoter gives a test a way to ask a follower for its vote in the next term, from the address of its
// leader.
func withVoter(t *testing.T, test func(t *testing.T, leader *rigNode, votesFor func(id string, lastIndex uint64) bool)) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{timeout: time.Second, tune: rarely})
		defer r.stop()
		leader := r.leader(time.Minute)
		time.Sleep(time.Second)
		voter := r.follower()
		term := leader.raft.CurrentTerm()

		test(t, leader, func(id string, lastIndex uint64) bool {
			request := &raft.RequestVoteRequest{
				RPCHeader:    headerOf(id, leader.id),
				Term:         term + 1,
				LastLogIndex: lastIndex,
				LastLogTerm:  term,
			}

			var answer raft.RequestVoteResponse
			check.NoError(t, leader.transport.RequestVote(raft.ServerID(voter.id), raft.ServerAddress(voter.id), request, &answer))
			return answer.Granted
		})
	})
}

func TestAVoteBelongsToOneCandidacy(t *testing.T) {
	withVoter(t, func(t *testing.T, leader *rigNode, votesFor func(string, uint64) bool) {
		// Raft refuses all other candidates while it knows a leader, and that would cost an election.
		check.True(t, votesFor(leader.id, 100), "the former leader gets the vote")
		check.True(t, votesFor(leader.id, 100), "its repeated request gets it")
		check.False(t, votesFor(leader.id, 101), "another disk with its id gets it")

		for _, id := range []string{"a", "b", "c"} {
			check.Equal(t, votesFor(id, 100), id == leader.id)
		}
	})
}

func TestANodeAsksForNoVoteThatItWouldNotGiveItself(t *testing.T) {
	withVoter(t, func(t *testing.T, leader *rigNode, votesFor func(string, uint64) bool) {
		var supports atomic.Bool
		var end atomic.Uint64
		leader.transport.raft.Store(leader.raft)
		leader.transport.logEnd.Store(new(func() raftlog.Position { return raftlog.Position{Index: end.Load()} }))
		leader.transport.Restrict(Electorate{Supports: func(raftlog.Position) bool { return supports.Load() }})

		end.Store(leader.raft.LastIndex())
		check.False(t, votesFor(leader.id, 100), "a node that does not support itself gets the vote")

		supports.Store(true)
		end.Store(leader.raft.LastIndex() - 1)
		check.False(t, votesFor(leader.id, 100), "a node that lacks raft's last entry gets it")

		end.Store(leader.raft.LastIndex())
		check.True(t, votesFor(leader.id, 100), "any other node gets it")
	})
}
