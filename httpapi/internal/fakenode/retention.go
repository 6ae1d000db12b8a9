package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func (n *Node) Retention(ctx context.Context, l cluster.Level) (fsm.Retention, error) {
	return fsm.DefaultRetention, n.enter(ctx, "Retention", l)
}

// SetRetention succeeds and has no effect.
func (n *Node) SetRetention(ctx context.Context, op *pb.SetRetention, idem *pb.IdempotencyKey) cluster.Outcome {
	return WithDomains{n}.change(ctx, "SetRetention", op, idem)
}
