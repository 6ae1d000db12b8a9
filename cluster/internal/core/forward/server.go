package forward

import (
	"context"
	"fmt"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Proposer is the leader's side of writes, which package writes implements.
type Proposer interface {
	// Propose proposes the commands, and waits for the keys that they need.
	Propose(ctx context.Context, commands []*pb.Command) []propose.Answer
	// ProposeNoWait answers failure.ErrWouldWait where Propose would wait for keys.
	ProposeNoWait(ctx context.Context, commands []*pb.Command) []propose.Answer
}

// Server answers the requests that the routers of other nodes send to this one.
type Server struct {
	Leader    Proposer // serves the requests while this node leads
	Issuer    *issuer.Issuer
	Transport *raftnet.Transport
	Log       hclog.Logger
	Tracer    trace.Tracer // may be nil
}

// Propose answers the commands of one RPC.
func (s *Server) Propose(ctx context.Context, from mux.Identity, r *clusterpb.ProposeRequest) (*clusterpb.ProposeResponse, error) {
	ctx, answered := s.traceReceived(ctx, "propose", from, r.Origins)
	defer answered()

	var answers []propose.Answer
	if r.AtOnce {
		answers = s.Leader.ProposeNoWait(ctx, r.Commands)
	} else {
		answers = s.Leader.Propose(ctx, r.Commands)
	}

	response := &clusterpb.ProposeResponse{Answers: make([]*clusterpb.ProposeAnswer, len(answers))}
	applied := false
	for i, a := range answers {
		if a.Err == failure.ErrWouldWait {
			response.Answers[i] = &clusterpb.ProposeAnswer{Later: true}
		} else if a.Err != nil {
			response.Answers[i] = &clusterpb.ProposeAnswer{Error: uint32(failure.Code(a.Err)), Detail: a.Err.Error()}
		} else {
			response.Answers[i], applied = &clusterpb.ProposeAnswer{Result: a.Result}, true
		}
	}

	if applied { // the other node must apply them before it answers its clients
		s.Transport.SendCommit(raft.ServerID(from.NodeID))
	}
	return response, nil
}

// Take answers the requests for keys in one RPC. Requests that must wait for keys run
// concurrently, so they do not block each other.
func (s *Server) Take(ctx context.Context, from mux.Identity, r *clusterpb.TakeRequest) (*clusterpb.TakeResponse, error) {
	ctx, answered := s.traceReceived(ctx, "take", from, r.Origins)
	defer answered()

	if len(r.Takes) > MaxTakes {
		return nil, fmt.Errorf("%w: %d requests at once", failure.ErrRefused, len(r.Takes))
	}

	response := &clusterpb.TakeResponse{Answers: make([]*clusterpb.TakeAnswer, len(r.Takes))}
	var slow sync.WaitGroup
	for i, take := range r.Takes {
		if take.Count < 1 || take.Count > MaxTakenKeys {
			response.Answers[i] = takeAnswer(nil, fmt.Errorf("%w: %d keys at once", failure.ErrRefused, take.Count))
			continue
		}
		if grants, ok := s.Issuer.TakeBufferedForPeer(take.Keyspace, int(take.Count)); ok {
			response.Answers[i] = takeAnswer(grants, nil)
			continue
		}
		slow.Go(func() {
			grants, err := s.Issuer.TakeForPeer(ctx, take.Keyspace, int(take.Count), waitMode(r))
			response.Answers[i] = takeAnswer(grants, err)
		})
	}

	slow.Wait()
	return response, nil
}

// waitMode returns whether the takes of a request may wait for keys.
func waitMode(r *clusterpb.TakeRequest) issuer.WaitMode {
	if r.AtOnce {
		return issuer.NoWait
	}
	return issuer.MayWait
}

func takeAnswer(grants []keybuf.Grant, err error) *clusterpb.TakeAnswer {
	if err == failure.ErrWouldWait {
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
