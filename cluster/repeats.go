package cluster

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A leader refuses some commands without the log, for example because no key is left. But the command may repeat
// one that the log has answered (P5). So the front end looks for a stored answer before it passes such a refusal
// on. This needs no log entry, so it also works while the leader accepts none.

// recallAnswers replaces refusals that did not come from the log with the stored answers, where there are any.
func (n *Node) recallAnswers(ctx context.Context, commands []*pb.Command, answers []answer) {
	var refused []*pb.Command
	var at []int
	for i, a := range answers {
		if mayBeAnswered(ctx, commands[i], a) {
			refused, at = append(refused, commands[i]), append(at, i)
		}
	}
	if len(refused) == 0 {
		return
	}
	var stored []*pb.Result
	err := n.catchUp(ctx, Linearizable)
	if err == nil {
		stored, err = n.machine.Answered(refused, n.cfg.Now().UnixMilli())
	}
	for j, i := range at {
		switch _, refusal := answers[i].get(); {
		case err == nil && stored[j] != nil:
			answers[i] = answer{result: stored[j]}
		case err != nil && !failure.MaybeDone(refusal): // the refusal may be wrong
			answers[i] = answer{err: err}
		}
	}
}

// mayBeAnswered reports whether it is worth looking for a stored answer to a command that got this one.
func mayBeAnswered(ctx context.Context, cmd *pb.Command, a answer) bool {
	switch {
	case a.err == nil:
		return cmd.Idempotency != nil && a.result.Index == 0 && a.result.Code != pb.Code_OK
	case errors.Is(a.err, fsm.ErrOutcomeUnknown): // perhaps only the retry after an election was refused
		return ctx.Err() == nil
	case errors.Is(a.err, ErrRevoked): // the caller has no right to the answer
		return false
	}
	return cmd.Idempotency != nil && !failure.Retryable(a.err) && !errors.Is(a.err, ErrBusy)
}

// Remembers reports whether this node has an unexpired answer under an idempotency key. A front end asks before it
// refuses a request because of something that may have changed since the first attempt.
func (n *Node) Remembers(key string) bool {
	stored, err := n.machine.Answered([]*pb.Command{{Idempotency: &pb.IdempotencyKey{Key: key}}}, n.cfg.Now().UnixMilli())
	return err == nil && stored[0] != nil // a mismatch, because the command has no fingerprint
}
