package health

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/pb"
)

func TestJudgeDisks(t *testing.T) {
	ok := peers.Member{Status: &pb.StatusResponse{}}
	full := peers.Member{Status: &pb.StatusResponse{DiskFull: "F"}}
	away := peers.Member{Err: errors.New("no answer")}
	for _, test := range []struct {
		name    string
		voters  []peers.Member // the first one is the leader
		refuses bool
		move    bool
	}{
		{"all well", []peers.Member{ok, ok, ok}, false, false},
		{"two away", []peers.Member{ok, away, away}, false, false},
		{"a follower", []peers.Member{ok, full, ok}, false, false},
		{"the leader", []peers.Member{full, ok, ok}, false, true},
		{"two followers", []peers.Member{ok, full, full}, true, false},
		{"the leader and a follower", []peers.Member{full, ok, full}, true, false},
		{"a follower, and one is away", []peers.Member{ok, full, away}, true, false},
		{"all", []peers.Member{full, full, full}, true, false},
		{"the only one", []peers.Member{full}, true, false},
		{"the leader of five, one away", []peers.Member{full, away, ok, ok, ok}, false, true},
	} {
		for i := range test.voters {
			test.voters[i].ID = raft.ServerID(fmt.Sprint(i + 1))
		}
		view := judgeDisks("1", test.voters)
		if errors.Is(view.refusal, failure.ErrDiskFull) != test.refuses || view.move != test.move {
			t.Errorf("%s: got %+v, want ErrDiskFull: %t and move = %v",
				test.name, view, test.refuses, test.move)
		}
	}
}
