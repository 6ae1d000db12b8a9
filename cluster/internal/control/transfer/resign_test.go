package transfer

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

func TestWhoCanReplaceAStuckLeader(t *testing.T) {
	at := func(applied uint64, fault string) peers.Member {
		return peers.Member{Status: &clusterpb.StatusResponse{Applied: applied, Fault: fault}}
	}
	leader, level, lagging, stuck, down := at(10, ""), at(10, ""), at(9, ""), at(11, "hangs"), peers.Member{Err: errors.New("down")}
	leader.Server = raft.Server{ID: "leader"}
	for name, c := range map[string]struct {
		voters []peers.Member
		want   bool
	}{
		"alone":                        {[]peers.Member{leader}, false},
		"one of two":                   {[]peers.Member{level, leader}, true},
		"one of three":                 {[]peers.Member{down, leader, level}, true},
		"all are stuck":                {[]peers.Member{leader, stuck, stuck}, false},
		"the majority needs a laggard": {[]peers.Member{leader, level, lagging, down, down}, false},
	} {
		if got := canReplace("leader", c.voters); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
