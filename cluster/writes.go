package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// write sends one command through the log, and returns its answer once this node has applied it.
// While there is no leader, it waits until ctx ends. idem may be nil.
func (n *Node) write(ctx context.Context, idem *pb.IdempotencyKey, cmd *pb.Command) propose.Answer {
	cmd.Idempotency = idem
	return n.writes.Write(ctx, []*pb.Command{cmd})[0]
}

// mutate is write for a caller that needs only the outcome.
func (n *Node) mutate(ctx context.Context, idem *pb.IdempotencyKey, cmd *pb.Command) Outcome {
	return outcomeOf(n.write(ctx, idem, cmd))
}

// mutateAll sends several commands through the log, and returns their outcomes in the same order.
func (n *Node) mutateAll(ctx context.Context, commands []*pb.Command) []Outcome {
	outcomes := make([]Outcome, len(commands))
	for i, answer := range n.writes.Write(ctx, commands) {
		outcomes[i] = outcomeOf(answer)
	}
	return outcomes
}

// outcomeOf returns the public form of an answer. A refusal by the state machine becomes its Err.
func outcomeOf(answer propose.Answer) Outcome {
	if answer.Err != nil {
		return Outcome{Err: answer.Err}
	}

	result := answer.Result
	return Outcome{
		Err:      fsm.ResultError(result),
		Index:    result.Index,
		Replayed: result.Replayed,
		Key:      result.Key,
		Link:     result.Link,
		Count:    int(result.Count),
		Found:    result.Found,
	}
}

// WithRequestID sets the id of a request for the logs.
func WithRequestID(ctx context.Context, id string) context.Context {
	return forward.WithRequestID(ctx, id)
}

// WithRequireLeader returns a context whose requests fail early if there is no leader. Use it if you can retry at
// another node. Once this node has had no leader for longer than an election takes, such requests get
// ErrNoLeader, instead of waiting until their deadline. They still wait on a node that is starting or joining.
func WithRequireLeader(ctx context.Context) context.Context {
	return forward.WithRequireLeader(ctx)
}

// Remembers reports whether this node has a stored, unexpired answer for an idempotency key, which normally means
// that the request with this key is a retry.
//
// A front end should call Remembers before it refuses a request because of a condition that can change over time.
// The request may be the retry of an attempt that succeeded before the condition changed. Such a retry should get
// the stored answer, not a refusal.
//
// Remembers does not catch up with the leader first, and reports false if it cannot read the state.
func (n *Node) Remembers(key string) bool {
	// The probe has no fingerprint, so Answered finds any stored answer, and reports it as a
	// mismatch. Only whether there is one matters here.
	probe := &pb.Command{Idempotency: &pb.IdempotencyKey{Key: key}}
	stored, err := n.machine.Answered([]*pb.Command{probe}, n.cfg.Now().UnixMilli())
	return err == nil && stored[0] != nil
}
