package cluster

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// restoreHere proposes a restore, or a floor, as the leader. It issues no keys meanwhile: first it returns all buffered
// keys through the log, and only then proposes the restore, which names the term. The buffers are filled
// again once the leader has started its work anew, after a barrier. So no key that was leased before the
// restore is issued after it, whatever the outcome of the proposal.
func (n *Node) restoreHere(ctx context.Context, cmd *pb.Command) propose.Answer {
	if !n.lead.Pause() {
		return propose.Answer{Err: ErrNotLeader} // a transfer is in progress, so another node may lead soon
	}
	if cmd.Token != "" && !n.machine.HasToken(cmd.Token, n.cfg.Now().UnixMilli()) {
		n.lead.Unpause()
		return propose.Answer{Err: ErrRevoked}
	}
	term, err := n.lead.Leading() // the pause ends with this term, or when it begins anew
	if err != nil {
		n.lead.Unpause()
		return propose.Answer{Err: err}
	}
	if err := n.keys.Release(ctx, term, false); err != nil {
		n.keys.Resume(term)
		return propose.Answer{Err: ErrNotLeader} // not proposed yet
	}
	defer n.lead.Restart(term)
	cmd = proto.CloneOf(cmd) // the given one may still be on its way from an earlier try
	cmd.Token = ""
	if op := cmd.GetRestoreBackup(); op != nil {
		op.Term, op.Grow = term, n.machine.Version() >= 2
	}
	a := n.proposer.Submit(ctx, []*pb.Command{cmd}, proto.Size(cmd))[0]
	if a.Err == nil && a.Result.Code == pb.Code_NOT_STOPPED {
		return propose.Answer{Err: ErrNotLeader} // another term has begun
	}
	return a
}

// burnsKeys reports whether cmd may burn keys that are in the leader's buffers.
func (n *Node) burnsKeys(cmd *pb.Command) bool {
	if !propose.HasFloor(cmd) || n.machine.Version() < 7 {
		return propose.IsRestore(cmd)
	}
	if op := cmd.GetCreateKeyspace(); op != nil {
		_, _, err := n.machine.Space(op.GetKeyspace().GetName())
		return err == nil
	}
	return true
}
