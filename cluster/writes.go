package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Front ends call the exported methods. While there is no leader, each waits until its context
// ends.

func (n *Node) mutate(ctx context.Context, idem *Idempotency, cmd *pb.Command) Outcome {
	cmd.Idempotency = idem.command()
	return outcomeOf(n.writes.Write(ctx, []*pb.Command{cmd})[0])
}

func (n *Node) mutateAll(ctx context.Context, commands []*pb.Command) []Outcome {
	outcomes := make([]Outcome, len(commands))
	for i, a := range n.writes.Write(ctx, commands) {
		outcomes[i] = outcomeOf(a)
	}
	return outcomes
}

func (i *Idempotency) command() *pb.IdempotencyKey {
	if i == nil {
		return nil
	}
	return &pb.IdempotencyKey{Key: i.Key, Fingerprint: i.Fingerprint}
}

func outcomeOf(a propose.Answer) Outcome {
	if a.Err != nil {
		return Outcome{Err: a.Err}
	}

	r := a.Result
	return Outcome{
		Err:      fsm.ResultError(r),
		Index:    r.Index,
		Replayed: r.Replayed,
		Key:      r.Key,
		Link:     r.Link,
		Count:    int(r.Count),
		Found:    r.Found,
	}
}

// WithRequestID sets the id of a request for the logs.
func WithRequestID(ctx context.Context, id string) context.Context {
	return forward.WithRequestID(ctx, id)
}

// Remembers reports whether this node has an unexpired answer under an idempotency key. A front
// end asks before it refuses a request because of something that may have changed since the
// first attempt.
func (n *Node) Remembers(key string) bool {
	stored, err := n.machine.Answered([]*pb.Command{{Idempotency: &pb.IdempotencyKey{Key: key}}}, n.cfg.Now().UnixMilli())
	return err == nil && stored[0] != nil // a mismatch, because the command has no fingerprint
}
