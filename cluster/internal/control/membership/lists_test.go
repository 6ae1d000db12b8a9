package membership

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWhoseMemberListIsWrong(t *testing.T) {
	type answers = []*clusterpb.StatusResponse
	const term = 4
	status := func(term, index uint64, hash uint32, lastIndex, lastTerm uint64) *clusterpb.StatusResponse {
		list := &clusterpb.MemberList{Index: index, Hash: hash, LastIndex: lastIndex, LastTerm: lastTerm}
		return &clusterpb.StatusResponse{Term: term, Members: list}
	}
	leader := status(term, 10, 1, 20, term)
	older := status(term, 5, 2, 20, term)
	laterButBehind := status(term-1, 15, 2, 16, term-1)
	laterButBehind.Members.Committed = 15
	leader.Applied = 20
	otherSide := status(term+1, 15, 2, 30, term+1)
	otherSide.Members.Committed = 15
	successor := status(term+1, 25, 2, 30, term+1)
	successor.Members.Committed = 25
	damaged := status(term, 10, 2, 20, term)

	for name, c := range map[string]struct {
		followers     answers
		others        int
		leaderIsWrong bool
	}{
		"the same list":                                      {followers: answers{leader, leader}},
		"no answer, and an old build":                        {followers: answers{nil, {Term: term}}},
		"a follower that lags":                               {followers: answers{leader, status(term, 5, 2, 9, term)}},
		"a list that was not committed":                      {followers: answers{leader, status(term, 15, 2, 15, term-1)}},
		"a follower of a later leader":                       {followers: answers{leader, status(term+1, 30, 2, 20, term)}},
		"two with an older list":                             {followers: answers{older, older}, others: 2},
		"one with a later list":                              {followers: answers{leader, status(term, 15, 2, 20, term)}, others: 1, leaderIsWrong: true},
		"one that lags has a later list":                     {followers: answers{older, laterButBehind}, others: 2, leaderIsWrong: true},
		"a later term has a list that the leader has passed": {followers: answers{leader, otherSide}, others: 1, leaderIsWrong: true},
		"a successor has changed the members":                {followers: answers{leader, successor}},
		"the same members from an earlier entry":             {followers: answers{leader, status(term, 5, 1, 20, term)}, others: 1},
		"the latest has the same members":                    {followers: answers{laterButBehind, status(term, 18, 1, 20, term)}, others: 2},
		"one differs at the entry":                           {followers: answers{leader, damaged}, others: 1},
		"most differ at the entry":                           {followers: answers{damaged, damaged}, others: 2, leaderIsWrong: true},
	} {
		t.Run(name, func(t *testing.T) {
			members := []peers.Member{{Server: raft.Server{ID: "leader"}, Status: leader}}
			for _, follower := range c.followers {
				members = append(members, peers.Member{Server: raft.Server{ID: "follower"}, Status: follower})
			}

			others := withOtherList(leader, members)
			check.Equal(t, len(others), c.others)
			check.Equal(t, checkOwnList(leader.Members, members, others) != nil, c.leaderIsWrong)
		})
	}
}

// Its successor's list would count against it.
func TestALeaderThatRaftHasDeposedComparesNoLists(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		l.raftTerm = 2
		_, err := l.m.compare(t.Context(), 1)
		check.ErrorIs(t, err, failure.ErrNotLeader)
	})
}
