package writes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// proposeExclusion proposes an ExcludeKeys command, which lists keys that must never be issued, and keeps
// these keys out of the leader's buffer.
//
// If the buffer holds one of the keys, the leader empties the buffer first. A refill could bring the keys back, so
// the leader also delays refills until the proposal has finished or timed out. That is enough even after a timeout:
// a refill is a command too, and cannot overtake the exclusion on the way to the log. So the state machine applies
// the exclusion first, and skips the excluded keys in the refill.
func (l *Leader) proposeExclusion(ctx context.Context, cmd *pb.Command) propose.Answer {
	op := cmd.GetExcludeKeys()

	var answer propose.Answer
	err := l.Issuer.WithoutKeys(ctx, op.Keyspace, op.Keys, func(term uint64) {
		commands := []*pb.Command{exclusionInTerm(cmd, term)}
		// An exclusion needs no key, so the key policy has no effect.
		answer = l.submit(ctx, commands, keyUnlessURLExists, issuer.MayWait)[0]
	})
	if err != nil {
		return propose.Answer{Err: err}
	}

	if answer.Result.GetCode() == pb.Code_NOT_STOPPED {
		// Another term has begun, whose buffer may hold the keys.
		return propose.Answer{Err: failure.ErrNotLeader}
	}
	return answer
}

// exclusionInTerm returns a copy of an ExcludeKeys command, which lists keys that must never be issued. The
// state machine accepts the copy only in the given term. The reason is that this leader has removed the
// listed keys from its own buffer, but a later leader may have them in its buffer, and would still issue
// them.
//
// cmd is not modified, because an earlier attempt may still be sending it.
func exclusionInTerm(cmd *pb.Command, term uint64) *pb.Command {
	op := cmd.GetExcludeKeys()
	return &pb.Command{
		Request:     cmd.Request,
		Idempotency: cmd.Idempotency,
		Token:       cmd.Token,
		Op: &pb.Command_ExcludeKeys{ExcludeKeys: &pb.ExcludeKeys{
			Keyspace:     op.Keyspace,
			Keys:         op.Keys,
			Term:         term,
			RevokeIssued: op.RevokeIssued,
			DryRun:       op.DryRun,
			InUse:        op.InUse,
			Reported:     op.Reported,
		}},
	}
}
