package writes

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// proposeExclusion proposes an ExcludeKeys once the buffer has none of its keys. Every later
// lease follows it in the log, so none of the keys is handed out afterwards, whatever the
// outcome of the proposal.
func (l *Leader) proposeExclusion(ctx context.Context, cmd *pb.Command) (a propose.Answer) {
	op := cmd.GetExcludeKeys()
	err := l.Issuer.WithoutKeys(ctx, op.Keyspace, op.Keys, func(term uint64) {
		inTerm := &pb.Command{ // a copy, because an earlier attempt may still be sending the original
			Request:     cmd.Request,
			Idempotency: cmd.Idempotency,
			Token:       cmd.Token,
			Op: &pb.Command_ExcludeKeys{ExcludeKeys: &pb.ExcludeKeys{
				Keyspace: op.Keyspace,
				Keys:     op.Keys,
				Term:     term,
			}},
		}
		a = l.submit(ctx, []*pb.Command{inTerm}, false, issuer.MayWait)[0]
	})

	switch {
	case err != nil:
		return propose.Answer{Err: err}
	case a.Result.GetCode() == pb.Code_NOT_STOPPED: // another term has begun
		return propose.Answer{Err: failure.ErrNotLeader}
	}
	return a
}
