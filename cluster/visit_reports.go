package cluster

import (
	"context"

	"github.com/kgs-cluster/kgs/fsm"
)

// ReportVisits returns the visits in a range, see fsm.Machine.ReportVisits. It builds its index as List does.
func (n *Node) ReportVisits(ctx context.Context, l Level, q fsm.VisitQuery) (fsm.VisitReport, error) {
	return readIndexed(ctx, n, l, func() (fsm.VisitReport, error) { return n.machine.ReportVisits(q) })
}

// VisitedLinks returns links with their visits in a range. It builds its indexes as List does.
func (n *Node) VisitedLinks(ctx context.Context, l Level, q fsm.VisitedQuery) (fsm.VisitedLinks, error) {
	return readIndexed(ctx, n, l, func() (fsm.VisitedLinks, error) { return n.machine.VisitedLinks(q) })
}
