package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// VisitUnlocked is VisitLink for a visitor who has entered the password with this hash. If the link in the outcome
// has another hash, the visit was not counted, and the visitor must not be redirected.
func (n *Node) VisitUnlocked(ctx context.Context, key, passwordHash string) Outcome {
	return n.mutate(ctx, nil, &pb.Command{Op: &pb.Command_VisitLink{VisitLink: &pb.VisitLink{Key: key, PasswordHash: passwordHash}}})
}
