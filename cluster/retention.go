package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Retention returns how long the cluster keeps expired links.
func (n *Node) Retention(ctx context.Context, l Level) (fsm.Retention, error) {
	err := n.catchUp(ctx, l)
	return n.machine.Retention(), err
}

// SetRetention sets how long the cluster keeps expired links.
func (n *Node) SetRetention(ctx context.Context, op *pb.SetRetention, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_SetRetention{SetRetention: op}})
}
