package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Domains adds the optional methods for domains to a node. Changes succeed and have no effect.
type Domains struct{ Node *Node }

func (Domains) DomainSet() *fsm.DomainSet { return nil }

func (d Domains) Domains(ctx context.Context, l cluster.Level) ([]*pb.Domain, error) {
	return []*pb.Domain{{Name: fsm.DefaultDomain}, {Name: "go.example.com"}}, d.Node.enter(ctx, "Domains", l)
}

func (d Domains) PutDomain(ctx context.Context, put *pb.PutDomain, idem *cluster.Idempotency) (*pb.Domain, cluster.Outcome) {
	return &pb.Domain{Name: put.Name}, d.change(ctx, "PutDomain", put, idem)
}

func (d Domains) DeleteDomain(ctx context.Context, name string, idem *cluster.Idempotency) cluster.Outcome {
	return d.change(ctx, "DeleteDomain", name, idem)
}

func (d Domains) change(ctx context.Context, method string, arg any, idem *cluster.Idempotency) cluster.Outcome {
	if err := d.Node.enter(ctx, method, arg, idem); err != nil {
		return refused(err, 19)
	}
	return d.Node.once(idem, func() cluster.Outcome { return cluster.Outcome{Index: 19} })
}
