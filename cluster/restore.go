package cluster

import (
	"context"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// restoreHere proposes a restore, or a floor, as the leader. It issues no keys meanwhile: first it returns all buffered
// keys through the log, and only then proposes the restore, which names the term. The buffers are filled
// again once the leader has started its work anew, after a barrier. So no key that was leased before the
// restore is issued after it, whatever the outcome of the proposal.
func (n *Node) restoreHere(ctx context.Context, cmd *pb.Command) answer {
	if !n.lead.paused.CompareAndSwap(false, true) {
		return answer{err: ErrNotLeader} // a transfer is in progress, so another node may lead soon
	}
	if cmd.Token != "" && !n.machine.HasToken(cmd.Token, n.cfg.Now().UnixMilli()) {
		n.lead.paused.Store(false)
		return answer{err: ErrRevoked}
	}
	term, err := n.leading() // the pause ends with this term, or when it begins anew
	if err != nil {
		n.lead.paused.Store(false)
		return answer{err: err}
	}
	n.awaitServed(ctx)
	if err := n.releaseBuffers(ctx, term, false); err != nil {
		n.resume(term)
		return answer{err: ErrNotLeader} // not proposed yet
	}
	defer n.restartLeading(term)
	cmd = proto.CloneOf(cmd) // the given one may still be on its way from an earlier try
	cmd.Token = ""
	if op := cmd.GetRestoreBackup(); op != nil {
		op.Term, op.Grow = term, n.machine.Version() >= 2
	}
	a := n.proposer.submit(ctx, []*pb.Command{cmd}, proto.Size(cmd))[0]
	if a.err == nil && a.result.Code == pb.Code_NOT_STOPPED {
		return answer{err: ErrNotLeader} // another term has begun
	}
	return a
}

// isRestore reports whether cmd is a restore, which needs a log entry of its own.
func isRestore(cmd *pb.Command) bool { return cmd.GetRestoreBackup() != nil }

// hasFloor reports whether cmd sets the floor of a key space.
func hasFloor(cmd *pb.Command) bool {
	return cmd.GetUpdateKeyspace().GetFloor() != 0 || cmd.GetCreateKeyspace().GetFloor() != 0
}

// burnsKeys reports whether cmd may burn keys that are in the leader's buffers.
func (n *Node) burnsKeys(cmd *pb.Command) bool {
	if !hasFloor(cmd) || n.machine.Version() < 7 {
		return isRestore(cmd)
	}
	if op := cmd.GetCreateKeyspace(); op != nil {
		_, _, err := n.machine.Space(op.GetKeyspace().GetName())
		return err == nil
	}
	return true
}
