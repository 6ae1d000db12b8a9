package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/fsm"
)

// ReportVisits returns the visits in a range, see fsm.Machine.ReportVisits. It builds its index as List does.
func (n *Node) ReportVisits(ctx context.Context, l Level, q fsm.VisitQuery) (report fsm.VisitReport, err error) {
	err = n.readIndexed(ctx, l, func() (err error) {
		report, err = n.machine.ReportVisits(q)
		return err
	})
	return report, err
}

// VisitedLinks returns links with their visits in a range. It builds its indexes as List does.
func (n *Node) VisitedLinks(ctx context.Context, l Level, q fsm.VisitedQuery) (page fsm.VisitedLinks, err error) {
	err = n.readIndexed(ctx, l, func() (err error) {
		page, err = n.machine.VisitedLinks(q)
		return err
	})
	return page, err
}
