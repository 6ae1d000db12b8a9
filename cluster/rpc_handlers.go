package cluster

import (
	"context"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// handlers returns the handlers for calls from other nodes.
func (n *Node) handlers() map[rpc.Method]rpc.Handler {
	forwarded := n.forwardServer()
	return map[rpc.Method]rpc.Handler{
		peers.MethodStatus:    handle(n.answerStatus),
		peers.MethodPropose:   handle(forwarded.Propose),
		peers.MethodTake:      handle(forwarded.Take),
		peers.MethodReadIndex: handle(n.answerReadIndex),
		peers.MethodFold:      handle(n.answerFold),
		peers.MethodJoin:      handle(n.changes.Join),
		peers.MethodRemove:    handle(n.answerRemove),
		peers.MethodTransfer:  handle(n.answerTransfer),
		peers.MethodLeave:     handle(n.departure.Drain),
		peers.MethodGone:      handle(n.failover.Answer),
		peers.MethodDiverged:  handle(n.divergence.Receive),
		peers.MethodBurn:      handle(n.changes.Burn),
		peers.MethodCompact:   handle(n.answerCompact),
	}
}

// answerStatus tells another node the status of this one.
func (n *Node) answerStatus(context.Context, mux.Identity, *clusterpb.StatusRequest) (*clusterpb.StatusResponse, error) {
	return n.ownStatus(), nil
}

// answerReadIndex tells another node which log index it must apply before a linearizable read.
func (n *Node) answerReadIndex(_ context.Context, from mux.Identity, _ *clusterpb.ReadIndexRequest) (*clusterpb.ReadIndexResponse, error) {
	index, err := n.reads.ReadIndex(n.ctx)
	if err == nil {
		// The other node can only apply that index once it knows that it is committed.
		n.transport.SendCommit(raft.ServerID(from.NodeID))
	}
	return &clusterpb.ReadIndexResponse{Index: index}, err
}

// answerRemove removes a member for another node, which has forwarded the request to the leader.
func (n *Node) answerRemove(ctx context.Context, _ mux.Identity, r *clusterpb.RemoveRequest) (*clusterpb.RemoveResponse, error) {
	err := n.members.Remove(ctx, r.Id, r.Force)
	return &clusterpb.RemoveResponse{}, err
}

// answerTransfer transfers leadership for another node, which has forwarded the request.
func (n *Node) answerTransfer(ctx context.Context, _ mux.Identity, r *clusterpb.TransferRequest) (*clusterpb.TransferResponse, error) {
	err := n.transfers.To(ctx, r.To)
	return &clusterpb.TransferResponse{}, err
}

// messagePointer is a pointer to the struct of a protobuf message. With it, handle can allocate a
// request of the right type.
type messagePointer[Message any] interface {
	*Message
	proto.Message
}

// handle returns a handler that decodes the request, calls answer, and encodes the response.
func handle[Message any, Request messagePointer[Message], Response proto.Message](
	answer func(context.Context, mux.Identity, Request) (Response, error),
) rpc.Handler {
	return func(ctx context.Context, from mux.Identity, payload []byte) ([]byte, error) {
		request := Request(new(Message))
		if err := proto.Unmarshal(payload, request); err != nil {
			return nil, err
		}

		response, err := answer(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return proto.Marshal(response)
	}
}

// forwardServer returns the part that answers the writes and the requests for keys that other
// nodes forward to the leader.
func (n *Node) forwardServer() *forward.Server {
	return &forward.Server{
		Leader:    n.leaderWrites,
		Issuer:    n.issuer,
		Transport: n.transport,
		Log:       n.log,
		Tracer:    n.cfg.Tracer,
	}
}
