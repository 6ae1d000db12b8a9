package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// WithDomains adds the methods for domains to a node. Changes succeed and have no effect.
type WithDomains struct{ *Node }

func (WithDomains) DomainSet() *fsm.DomainSet { return nil }

func (d WithDomains) Domains(ctx context.Context, l cluster.Level) ([]*pb.Domain, error) {
	return []*pb.Domain{{Name: fsm.DefaultDomain}, {Name: "go.example.com"}}, d.enter(ctx, "Domains", l)
}

func (d WithDomains) PutDomain(ctx context.Context, put *pb.PutDomain, idem *pb.IdempotencyKey) (*pb.Domain, cluster.Outcome) {
	return &pb.Domain{Name: put.Name}, d.change(ctx, "PutDomain", put, idem)
}

func (d WithDomains) DeleteDomain(ctx context.Context, name string, idem *pb.IdempotencyKey) cluster.Outcome {
	return d.change(ctx, "DeleteDomain", name, idem)
}

func (d WithDomains) change(ctx context.Context, method string, arg any, idem *pb.IdempotencyKey) cluster.Outcome {
	if err := d.enter(ctx, method, arg, idem); err != nil {
		return refused(err, 19)
	}
	return d.once(idem, func() cluster.Outcome { return cluster.Outcome{Index: 19} })
}
