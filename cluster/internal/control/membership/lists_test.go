package membership

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWhoseMemberListIsWrong(t *testing.T) {
	const term = 4
	status := func(term, index, upTo uint64, hash uint32) *clusterpb.StatusResponse {
		return &clusterpb.StatusResponse{Term: term, Members: &clusterpb.MemberList{Index: index, UpTo: upTo, Hash: hash}}
	}
	leader := status(term, 10, 20, 1)
	older := status(term, 5, 20, 2)
	damaged := status(term, 10, 20, 2)

	for name, c := range map[string]struct {
		followers     []*clusterpb.StatusResponse
		others        int
		leaderIsWrong bool
	}{
		"the same list":                {followers: []*clusterpb.StatusResponse{leader, leader}},
		"no answer, and an old build":  {followers: []*clusterpb.StatusResponse{nil, {Term: term}}},
		"a follower that lags":         {followers: []*clusterpb.StatusResponse{leader, status(term, 5, 9, 2)}},
		"a follower of a later leader": {followers: []*clusterpb.StatusResponse{leader, status(term+1, 30, 30, 2)}},
		"two with an older list":       {followers: []*clusterpb.StatusResponse{older, older}, others: 2},
		"one with a later list":        {followers: []*clusterpb.StatusResponse{leader, status(term, 15, 20, 2)}, others: 1, leaderIsWrong: true},
		"one differs at the entry":     {followers: []*clusterpb.StatusResponse{leader, damaged}, others: 1},
		"most differ at the entry":     {followers: []*clusterpb.StatusResponse{damaged, damaged}, others: 2, leaderIsWrong: true},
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
