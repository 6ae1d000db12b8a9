package cluster

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// retryable also retries what was waiting at a leader when another one was elected.
func (r leaderRef) retryable(err error) bool {
	return failure.Retryable(err) || errors.Is(err, ErrBusy) && r.ctx.Err() != nil
}

// retryOnLeader calls attempt for the current leader, and for the next one after an election, until
// the result is final or ctx ends. So front ends hold requests while there is no leader. The context
// of an attempt also ends when its leader does. If no attempt succeeds in time, the error is
// ErrNoLeader, or fsm.ErrOutcomeUnknown if one may have succeeded.
func (n *Node) retryOnLeader(ctx context.Context, attempt func(ctx context.Context, to leaderRef) error) error {
	unknown := false
	for {
		to := n.leader.current()
		err := ErrNoLeader
		if to.leader != nil {
			bound, release := to.bound(ctx)
			err = attempt(bound, to)
			release()
			if !to.retryable(err) {
				return err
			}
			unknown = unknown || failure.MaybeDone(err)
		}
		switch {
		case ctx.Err() == nil && n.ctx.Err() == nil:
			to.awaitChange(ctx)
		case unknown:
			return fsm.ErrOutcomeUnknown
		case n.ctx.Err() != nil, errors.Is(err, ErrStopped):
			return ErrStopped
		default:
			return ErrNoLeader
		}
	}
}

// proposeOnLeader has the leader apply the commands, and fills in their answers. It retries those
// without a final answer. Their request ids make this harmless.
func (n *Node) proposeOnLeader(ctx context.Context, commands []*pb.Command, answers []propose.Answer) {
	open := make([]int, len(commands)) // indexes of the commands without a final answer
	for i := range open {
		open[i] = i
	}
	unknown := make([]bool, len(commands)) // whether an attempt may have succeeded
	err := n.retryOnLeader(ctx, func(ctx context.Context, to leaderRef) error {
		attempted := make([]*pb.Command, len(open))
		for i, at := range open {
			attempted[i] = commands[at]
		}
		var again []int
		var last error
		for i, a := range to.propose(ctx, attempted) {
			at := open[i]
			unknown[at] = unknown[at] || failure.MaybeDone(a.Err)
			if answers[at] = a; to.retryable(a.Err) {
				again, last = append(again, at), a.Err
			} else if a.Err != nil && unknown[at] { // this attempt failed, but an earlier one may have succeeded
				answers[at].Err = failure.UnknownOutcome(commands[at])
			}
		}
		open = again
		return last
	})
	for _, at := range open {
		switch {
		case unknown[at]:
			answers[at].Err = failure.UnknownOutcome(commands[at])
		case err != nil && !errors.Is(err, fsm.ErrOutcomeUnknown): // that of another command
			answers[at].Err = err
		default:
			answers[at].Err = ErrNoLeader
		}
	}
}
