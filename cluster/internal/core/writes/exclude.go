package writes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// proposeExclusion proposes an ExcludeKeys, which names keys that must never be issued. WithoutKeys
// first empties the buffer if it holds one of them, and allows no refill during the proposal. So
// every later lease follows the exclusion in the log and passes over its keys, even if the leader
// does not learn the outcome of the proposal.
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

// exclusionInTerm returns a copy of an ExcludeKeys that is valid only in this term. It must be a
// copy, because an earlier attempt may still be sending the original. The term matters because the
// keys were removed only from this leader's buffer, and the next leader's may hold them.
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
		}},
	}
}
