package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// These methods only record their calls. The tests of sums use a real node.

func (n *Node) SumVisits(ctx context.Context, l cluster.Level, domain, tag string) (*pb.Visits, error) {
	return &pb.Visits{}, n.enter(ctx, "SumVisits", l, domain, tag)
}

func (n *Node) TagTotals(ctx context.Context, l cluster.Level, domain string, tags []string) ([]fsm.TagTotal, error) {
	return make([]fsm.TagTotal, len(tags)), n.enter(ctx, "TagTotals", l, domain, tags)
}

func (n *Node) UnknownVisits(ctx context.Context, l cluster.Level, domain string) (*pb.Visits, error) {
	return &pb.Visits{}, n.enter(ctx, "UnknownVisits", l, domain)
}

func (n *Node) DeleteVisits(ctx context.Context, d *pb.DeleteVisits, idem *pb.IdempotencyKey) (uint64, cluster.Outcome) {
	if err := n.enter(ctx, "DeleteVisits", d, idem); err != nil {
		return 0, cluster.Outcome{Err: err}
	}
	return 0, n.once(idem, func() cluster.Outcome { return cluster.Outcome{Index: 13} })
}

// CountsHours makes Shlink's routes walk over the links of an Endless node.
func (n *Node) CountsHours() error {
	if n.Endless {
		return cluster.ErrUpgrade
	}
	return nil
}

func (n *Node) ReportVisits(ctx context.Context, l cluster.Level, q fsm.VisitQuery) (fsm.VisitReport, error) {
	if q.Link != "" {
		_, v, err := n.Visits(ctx, l, q.Link)
		return q.Of(v), err
	}
	return q.Of(nil), n.enter(ctx, "ReportVisits", l, q.Domain, q.Tag)
}

func (n *Node) VisitedLinks(ctx context.Context, l cluster.Level, q fsm.VisitedQuery) (fsm.VisitedLinks, error) {
	return fsm.VisitedLinks{}, n.enter(ctx, "VisitedLinks", l, q.Domain, q.Tag)
}

func (n *Node) RecordVisits(ctx context.Context, batch *pb.RecordVisits) error {
	return n.AddVisits(ctx, fsm.AddUpVisits(batch))
}
