package writes

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// burnsKeys reports whether cmd may burn keys that are in the leader's buffers.
func (l *Leader) burnsKeys(cmd *pb.Command) bool {
	if !propose.HasFloor(cmd) || l.Machine.Version() < cmdset.RaisedFloors {
		return propose.IsRestore(cmd)
	}
	if op := cmd.GetCreateKeyspace(); op != nil {
		_, _, err := l.Machine.Space(op.GetKeyspace().GetName())
		return err == nil
	}
	return true
}

// ProposePaused proposes a restore, or a floor, as the leader. It issues no keys meanwhile:
// first it returns all buffered keys through the log, and only then proposes the restore, which
// names the term. The buffers are filled again once the leader has restarted its work, after a
// barrier. So no key that was leased before the restore is issued after it, whatever the
// outcome of the proposal.
func (l *Leader) ProposePaused(ctx context.Context, cmd *pb.Command) propose.Answer {
	if !l.Leadership.Pause() {
		return propose.Answer{Err: failure.ErrNotLeader} // a transfer is in progress, so another node may lead soon
	}
	if cmd.Token != "" && !l.Machine.HasToken(cmd.Token, l.Now().UnixMilli()) {
		l.Leadership.Unpause()
		return propose.Answer{Err: failure.ErrRevoked}
	}

	term, err := l.Leadership.Leading() // the pause ends with this term, or when the leader restarts its work
	if err != nil {
		l.Leadership.Unpause()
		return propose.Answer{Err: err}
	}
	if err := l.Issuer.Release(ctx, term, false); err != nil {
		l.Issuer.Resume(term)
		return propose.Answer{Err: failure.ErrNotLeader} // not proposed yet
	}
	defer l.Leadership.Restart(term)

	cmd = proto.CloneOf(cmd) // an earlier attempt may still be sending the original
	cmd.Token = ""
	if op := cmd.GetRestoreBackup(); op != nil {
		op.Term, op.Grow = term, l.Machine.Version() >= cmdset.Growth
	}

	a := l.Proposer.Submit(ctx, []*pb.Command{cmd}, proto.Size(cmd))[0]
	if a.Err == nil && a.Result.Code == pb.Code_NOT_STOPPED {
		return propose.Answer{Err: failure.ErrNotLeader} // another term has begun
	}
	return a
}
