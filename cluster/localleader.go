package cluster

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// localLeader is this node as the leader: for its own front end, and for those of other nodes.
// If it does not lead, its methods return ErrNotLeader.
type localLeader struct{ *Node }

// TakeKeys waits for keys if the buffer has too few.
func (l localLeader) TakeKeys(ctx context.Context, space string, count int) ([]keybuf.Grant, error) {
	return l.issuer.Take(ctx, space, count)
}

func (l localLeader) ReadIndex(ctx context.Context) (uint64, error) {
	return l.reads.ReadIndex(ctx)
}

func (l localLeader) Change(ctx context.Context, _ rpc.Method, request, response proto.Message) error {
	switch r := request.(type) {
	case *clusterpb.JoinRequest:
		response.(*clusterpb.JoinResponse).ClusterId = l.machine.ClusterID()
		return l.members.Join(ctx, r)
	case *clusterpb.RemoveRequest:
		return l.members.Remove(ctx, r.Id, r.Force)
	case *clusterpb.TransferRequest:
		return l.transfers.To(ctx, r.To)
	}
	return ErrRefused
}

func (l localLeader) Propose(ctx context.Context, commands []*pb.Command) []propose.Answer {
	return l.leaderWrites.Propose(ctx, commands)
}
