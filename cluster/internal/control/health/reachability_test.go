package health

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Every call of the leader n2 gets an answer, but perhaps from a process that had the id before.
func TestOnlyTheLeadersAnswerShowsThatItCanBeCalled(t *testing.T) {
	for name, answer := range map[string]struct {
		termsAhead int
		want       error
	}{
		"the leader":            {0, nil},
		"the leader, reelected": {1, nil},
		"a process left behind": {-1, errOtherProcess},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				follower := parttest.NewRaft(t, nil)
				follower.Follow("n2")
				status := &clusterpb.StatusResponse{Term: uint64(int(follower.CurrentTerm()) + answer.termsAhead)}
				client := parttest.NewClient(t, func(rpc.Method) (proto.Message, error) { return status, nil }, peers.MethodStatus)

				r := &Reachability{
					Self:      parttest.Self,
					Heartbeat: parttest.Heartbeat,
					Client:    client,
					Router:    forward.NewRouter(t.Context(), forward.Config{Node: parttest.Self, Raft: follower.Raft}),
					Transport: &raftnet.Transport{},
					Log:       hclog.NewNullLogger(),
					Peers: peers.NewPoller(peers.Config{
						Client:       client,
						Servers:      func() ([]raft.Server, error) { return []raft.Server{{ID: "n2", Address: "n2:1"}}, nil },
						Unreplicated: func(raft.ServerID) error { return nil },
					}),
				}
				parttest.Go(t, r.Run)

				time.Sleep(2 * patience(r.Heartbeat))
				check.Equal(t, r.Broken()["n2"], answer.want)
			})
		})
	}
}
