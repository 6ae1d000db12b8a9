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
	// CheckTokens returns an error unless the tokens with these ids are valid.
	CheckTokens(ids ...string) error
}

// Server answers the requests that the routers of other nodes send to this one.
type Server struct {
	Leader    Proposer // serves the requests while this node leads
	Issuer    *issuer.Issuer
	Transport *raftnet.Transport
	Log       hclog.Logger
	Tracer    trace.Tracer // may be nil
}

// Propose proposes the commands of one RPC, and returns an answer for each.
func (s *Server) Propose(ctx context.Context, from mux.Identity, request *clusterpb.ProposeRequest) (*clusterpb.ProposeResponse, error) {
	ctx, endSpans := s.traceReceived(ctx, "propose", from, request.Origins)
	defer endSpans()

	var answers []propose.Answer
	if request.AtOnce {
		answers = s.Leader.ProposeNoWait(ctx, request.Commands)
	} else {
		answers = s.Leader.Propose(ctx, request.Commands)
	}

	response := &clusterpb.ProposeResponse{Answers: make([]*clusterpb.ProposeAnswer, len(answers))}
	anyApplied := false
	for i, answer := range answers {
		response.Answers[i] = encodeProposeAnswer(answer)
		anyApplied = anyApplied || answer.Err == nil
	}

	// The other node must apply the commands before it answers its clients, so it needs the new
	// commit index right away.
	if anyApplied {
		s.Transport.SendCommit(raft.ServerID(from.NodeID))
	}
	return response, nil
}

// encodeProposeAnswer returns the answer to a command in the form that an RPC carries. Later
// tells the other node to send the command again, in an RPC that may wait for keys.
func encodeProposeAnswer(answer propose.Answer) *clusterpb.ProposeAnswer {
	if answer.Err == failure.ErrWouldWait {
		return &clusterpb.ProposeAnswer{Later: true}
	}
	if answer.Err != nil {
		return &clusterpb.ProposeAnswer{Error: uint32(failure.Code(answer.Err)), Detail: answer.Err.Error()}
	}
	return &clusterpb.ProposeAnswer{Result: answer.Result}
}

// Take answers a batch of key requests that another node has sent in one RPC. It normally serves them from the keys
// that this node holds in memory. A request that finds too few keys waits for a refill in its own goroutine, so
// that the other requests can get their keys meanwhile.
//
// If the RPC has the flag AtOnce, such a request does not wait. Take sets the flag Later in its answer instead, and
// the other node resends the request in an RPC without AtOnce.
func (s *Server) Take(ctx context.Context, from mux.Identity, request *clusterpb.TakeRequest) (*clusterpb.TakeResponse, error) {
	ctx, endSpans := s.traceReceived(ctx, "take", from, request.Origins)
	defer endSpans()

	if len(request.Takes) > MaxKeyRequests {
		return nil, fmt.Errorf("%w: %d requests at once", failure.ErrRefused, len(request.Takes))
	}

	response := &clusterpb.TakeResponse{Answers: make([]*clusterpb.TakeAnswer, len(request.Takes))}
	var slowRequests sync.WaitGroup
	for i, one := range request.Takes {
		if one.Count < 1 || one.Count > MaxTakenKeys {
			err := fmt.Errorf("%w: %d keys at once", failure.ErrRefused, one.Count)
			response.Answers[i] = encodeTakeAnswer(nil, err)
			continue
		}

		if err := s.Leader.CheckTokens(one.Tokens...); err != nil {
			response.Answers[i] = encodeTakeAnswer(nil, err)
			continue
		}

		if grants, ok := s.Issuer.TakeBufferedForPeer(one.Keyspace, int(one.Count)); ok {
			response.Answers[i] = encodeTakeAnswer(grants, nil)
			continue
		}

		slowRequests.Go(func() {
			grants, err := s.Issuer.TakeForPeer(ctx, one.Keyspace, int(one.Count), waitMode(request))
			response.Answers[i] = encodeTakeAnswer(grants, err)
		})
	}

	slowRequests.Wait()
	return response, nil
}

// waitMode returns whether the key requests of an RPC may wait for keys.
func waitMode(r *clusterpb.TakeRequest) issuer.WaitMode {
	if r.AtOnce {
		return issuer.NoWait
	}
	return issuer.MayWait
}

// encodeTakeAnswer returns the outcome of a key request in the form that an RPC carries. Later tells the
// other node to send the request again, in an RPC that may wait for keys.
func encodeTakeAnswer(grants []keybuf.Grant, err error) *clusterpb.TakeAnswer {
	if err == failure.ErrWouldWait {
		return &clusterpb.TakeAnswer{Later: true}
	}
	if err != nil {
		return &clusterpb.TakeAnswer{Error: uint32(failure.Code(err)), Detail: err.Error()}
	}

	answer := &clusterpb.TakeAnswer{}
	for _, g := range grants {
		answer.Keys = append(answer.Keys, g.Keys...)
		answer.Grants = append(answer.Grants, &pb.Grant{
			Space: g.Space,
			Lease: g.Lease,
			From:  g.From,
			Count: g.Count,
		})
	}
	return answer
}
