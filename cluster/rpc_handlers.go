package cluster

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// handlers returns the handlers for calls from other nodes.
func (n *Node) handlers() map[rpc.Method]rpc.Handler {
	return map[rpc.Method]rpc.Handler{
		peers.MethodStatus: handle(func(_ context.Context, _ mux.Identity, _ *clusterpb.StatusRequest) (*clusterpb.StatusResponse, error) {
			return n.ownStatus(), nil
		}),
		peers.MethodPropose: handle(n.handlePropose),
		peers.MethodTake:    handle(n.handleTake),
		peers.MethodReadIndex: handle(func(_ context.Context, from mux.Identity, _ *clusterpb.ReadIndexRequest) (*clusterpb.ReadIndexResponse, error) {
			index, err := localLeader{n}.readIndex(n.ctx)
			if err == nil {
				n.transport.SendCommit(raft.ServerID(from.NodeID))
			}
			return &clusterpb.ReadIndexResponse{Index: index}, err
		}),
		peers.MethodJoin: handle(n.handleJoin),
		peers.MethodRemove: handle(func(ctx context.Context, _ mux.Identity, r *clusterpb.RemoveRequest) (*clusterpb.RemoveResponse, error) {
			return &clusterpb.RemoveResponse{}, n.removeHere(ctx, r.Id, r.Force)
		}),
		peers.MethodTransfer: handle(func(ctx context.Context, _ mux.Identity, r *clusterpb.TransferRequest) (*clusterpb.TransferResponse, error) {
			return &clusterpb.TransferResponse{}, n.transferHere(ctx, r.To)
		}),
		peers.MethodLeave: handle(n.handleLeave),
		peers.MethodGone:  handle(n.handleGone),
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

func (n *Node) handlePropose(ctx context.Context, from mux.Identity, r *clusterpb.ProposeRequest) (*clusterpb.ProposeResponse, error) {
	ctx, answered := n.arrived(ctx, "propose", from, r.Origins)
	defer answered()
	answers := localLeader{n}.propose(await.AtOnce(ctx, r.AtOnce), r.Commands)
	response := &clusterpb.ProposeResponse{Answers: make([]*clusterpb.ProposeAnswer, len(answers))}
	applied := false
	for i, a := range answers {
		if a.Err == failure.ErrLater {
			response.Answers[i] = &clusterpb.ProposeAnswer{Later: true}
		} else if a.Err != nil {
			response.Answers[i] = &clusterpb.ProposeAnswer{Error: uint32(failure.Code(a.Err)), Detail: a.Err.Error()}
		} else {
			response.Answers[i], applied = &clusterpb.ProposeAnswer{Result: a.Result}, true
		}
	}
	if applied { // the other node must apply them before it answers its clients
		n.transport.SendCommit(raft.ServerID(from.NodeID))
	}
	return response, nil
}

// handleTake answers the requests for keys in one RPC. If some must wait for keys, they do not delay the
// others from taking theirs.
func (n *Node) handleTake(ctx context.Context, from mux.Identity, r *clusterpb.TakeRequest) (*clusterpb.TakeResponse, error) {
	ctx, answered := n.arrived(await.AtOnce(ctx, r.AtOnce), "take", from, r.Origins)
	defer answered()
	if len(r.Takes) > maxRPCTakes {
		return nil, fmt.Errorf("%w: %d requests at once", ErrRefused, len(r.Takes))
	}
	response := &clusterpb.TakeResponse{Answers: make([]*clusterpb.TakeAnswer, len(r.Takes))}
	var slow sync.WaitGroup
	for i, take := range r.Takes {
		if take.Count < 1 || take.Count > maxTakenKeys {
			response.Answers[i] = takeAnswer(nil, fmt.Errorf("%w: %d keys at once", ErrRefused, take.Count))
			continue
		}
		if grants, ok := n.keys.TakeBuffered(take.Keyspace, int(take.Count), keybuf.ToPeer); ok {
			response.Answers[i] = takeAnswer(grants, nil)
			continue
		}
		slow.Go(func() {
			grants, err := n.keys.Take(ctx, take.Keyspace, int(take.Count), keybuf.ToPeer)
			response.Answers[i] = takeAnswer(grants, err)
		})
	}
	slow.Wait()
	return response, nil
}

func takeAnswer(grants []keybuf.Grant, err error) *clusterpb.TakeAnswer {
	if err == failure.ErrLater {
		return &clusterpb.TakeAnswer{Later: true}
	}
	if err != nil {
		return &clusterpb.TakeAnswer{Error: uint32(failure.Code(err)), Detail: err.Error()}
	}
	a := &clusterpb.TakeAnswer{}
	for _, g := range grants {
		a.Keys = append(a.Keys, g.Keys...)
		a.Grants = append(a.Grants, &pb.Grant{Space: g.Space, Lease: g.Lease, From: g.From, Count: g.Count})
	}
	return a
}
