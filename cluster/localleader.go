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

// localLeader is the forward.Leader to which the router sends requests while this node itself
// leads. If it does not lead, its methods return ErrNotLeader.
type localLeader struct{ *Node }

// TakeKeys takes keys from the buffer, and waits if it has too few.
func (l localLeader) TakeKeys(ctx context.Context, space string, count int, token string) ([]keybuf.Grant, error) {
	if err := l.leaderWrites.CheckTokens(token); err != nil {
		return nil, err
	}
	return l.issuer.Take(ctx, space, count)
}

// ReadIndex returns the log index that a node must have applied before a linearizable read.
func (l localLeader) ReadIndex(ctx context.Context) (uint64, error) {
	return l.reads.ReadIndex(ctx)
}

// Change adds or removes a member, or transfers leadership. The type of the request says which.
// It ignores the rpc.Method, which is only needed to call a leader on another node.
func (l localLeader) Change(ctx context.Context, _ rpc.Method, request, response proto.Message) error {
	switch r := request.(type) {
	case *clusterpb.JoinRequest:
		joined := response.(*clusterpb.JoinResponse)
		joined.ClusterId = l.machine.ClusterID()
		if err := l.members.Join(ctx, r); err != nil {
			return err
		}
		return l.members.DescribeHistory(ctx, r, joined)
	case *clusterpb.RemoveRequest:
		return l.members.Remove(ctx, r.Id, r.Force)
	case *clusterpb.TransferRequest:
		return l.transfers.To(ctx, r.To)
	}
	return ErrRefused
}

// Propose sends commands through the log, and returns their answers in the same order.
func (l localLeader) Propose(ctx context.Context, commands []*pb.Command) []propose.Answer {
	return l.leaderWrites.Propose(ctx, commands)
}
