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
		peers.MethodStatus: handle(func(_ context.Context, _ mux.Identity, _ *clusterpb.StatusRequest) (*clusterpb.StatusResponse, error) {
			return n.ownStatus(), nil
		}),
		peers.MethodPropose: handle(forwarded.Propose),
		peers.MethodTake:    handle(forwarded.Take),
		peers.MethodReadIndex: handle(func(_ context.Context, from mux.Identity, _ *clusterpb.ReadIndexRequest) (*clusterpb.ReadIndexResponse, error) {
			index, err := localLeader{n}.ReadIndex(n.ctx)
			if err == nil {
				n.transport.SendCommit(raft.ServerID(from.NodeID))
			}
			return &clusterpb.ReadIndexResponse{Index: index}, err
		}),
		peers.MethodJoin: handle(n.changes.Join),
		peers.MethodRemove: handle(func(ctx context.Context, _ mux.Identity, r *clusterpb.RemoveRequest) (*clusterpb.RemoveResponse, error) {
			return &clusterpb.RemoveResponse{}, n.members.Remove(ctx, r.Id, r.Force)
		}),
		peers.MethodTransfer: handle(func(ctx context.Context, _ mux.Identity, r *clusterpb.TransferRequest) (*clusterpb.TransferResponse, error) {
			return &clusterpb.TransferResponse{}, n.transfers.To(ctx, r.To)
		}),
		peers.MethodLeave:    handle(n.departure.Drain),
		peers.MethodGone:     handle(n.failover.Answer),
		peers.MethodDiverged: handle(n.divergence.Receive),
	}
}

// handle returns a handler that decodes the request and encodes the response.
func handle[Q any, QM interface {
	*Q
	proto.Message
}, A proto.Message](fn func(context.Context, mux.Identity, QM) (A, error)) rpc.Handler {
	return func(ctx context.Context, from mux.Identity, payload []byte) ([]byte, error) {
		request := QM(new(Q))
		if err := proto.Unmarshal(payload, request); err != nil {
			return nil, err
		}
		response, err := fn(ctx, from, request)
		if err != nil {
			return nil, err
		}
		return proto.Marshal(response)
	}
}

func (n *Node) forwardServer() *forward.Server {
	return &forward.Server{
		Leader:    n.leaderWrites,
		Issuer:    n.issuer,
		Transport: n.transport,
		Log:       n.log,
		Tracer:    n.cfg.Tracer,
	}
}
