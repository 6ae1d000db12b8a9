package cluster

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
)

// ReportVisits returns the visits in a range, see fsm.Machine.ReportVisits. It builds its index as List does.
func (n *Node) ReportVisits(ctx context.Context, l Level, q fsm.VisitQuery) (fsm.VisitReport, error) {
	return readIndexed(ctx, n, l, func() (fsm.VisitReport, error) { return n.machine.ReportVisits(q) })
}

// VisitedLinks returns links with their visits in a range. It builds its indexes as List does. The search for the top
// links stops in time to return those that it has found before the deadline of ctx.
func (n *Node) VisitedLinks(ctx context.Context, l Level, q fsm.VisitedQuery) (fsm.VisitedLinks, error) {
	search := ctx
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		search, cancel = context.WithTimeout(ctx, time.Until(deadline)/10*9)
		defer cancel()
	}
	if q.Stop == nil {
		q.Stop = search.Done()
	}
	return readIndexed(ctx, n, l, func() (fsm.VisitedLinks, error) { return n.machine.VisitedLinks(q) })
}
