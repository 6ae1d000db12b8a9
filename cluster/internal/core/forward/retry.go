package forward

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// retryable is failure.Retryable, but also reports true for a request that was still queued
// when the leader changed.
func (r Ref) retryable(err error) bool {
	return failure.Retryable(err) || errors.Is(err, failure.ErrBusy) && r.ctx.Err() != nil
}

// Retry calls attempt for the current leader, and for the next one after an election, until the
// result is final or ctx ends. So front ends hold requests while there is no leader. The
// context of an attempt also ends when its leader does. If no attempt succeeds in time, the
// error is ErrNoLeader, or fsm.ErrOutcomeUnknown if one may have succeeded.
func (r *Router) Retry(ctx context.Context, attempt func(ctx context.Context, to Ref) error) error {
	unknown := false
	for {
		to := r.Current()
		err := failure.ErrNoLeader
		if to.Leader != nil {
			bound, release := to.Bind(ctx)
			err = attempt(bound, to)
			release()
			if !to.retryable(err) {
				return err
			}
			unknown = unknown || failure.MaybeDone(err)
		}

		switch {
		case ctx.Err() == nil && r.ctx.Err() == nil:
			to.AwaitChange(ctx)
		case unknown:
			return fsm.ErrOutcomeUnknown
		case r.ctx.Err() != nil, errors.Is(err, failure.ErrStopped):
			return failure.ErrStopped
		default:
			return failure.ErrNoLeader
		}
	}
}

// Forward sends the commands to the leader, and fills in their answers. It retries those
// without a final answer. Their request ids make this harmless.
func (r *Router) Forward(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	pending := make([]int, len(commands)) // indexes of the commands without a final answer
	for i := range pending {
		pending[i] = i
	}

	unknown := make([]bool, len(commands)) // whether an attempt may have succeeded
	err := r.Retry(ctx, func(ctx context.Context, to Ref) error {
		attempted := make([]*pb.Command, len(pending))
		for i, at := range pending {
			attempted[i] = commands[at]
		}

		var again []int
		var last error
		for i, a := range to.Propose(ctx, attempted) {
			at := pending[i]
			unknown[at] = unknown[at] || failure.MaybeDone(a.Err)
			if answers[at] = a; to.retryable(a.Err) {
				again, last = append(again, at), a.Err
			} else if a.Err != nil && unknown[at] { // this attempt failed, but an earlier one may have succeeded
				answers[at].Err = failure.UnknownOutcome(commands[at])
			}
		}

		pending = again
		return last
	})

	for _, at := range pending {
		switch {
		case unknown[at]:
			answers[at].Err = failure.UnknownOutcome(commands[at])
		case err != nil && !errors.Is(err, fsm.ErrOutcomeUnknown): // an unknown outcome would be that of another command
			answers[at].Err = err
		default:
			answers[at].Err = failure.ErrNoLeader
		}
	}
}
