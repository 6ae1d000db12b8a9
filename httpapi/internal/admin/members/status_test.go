package members

import (
	"context"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A node that has just started does not show its state, and a silent member delays the poll.
func TestWaitsOfTheStatusOverlap(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		node := startCluster(t, 1).Node("n1")
		o := &observer{node: node}
		check.False(t, o.observe(t.Context()).warnings.Incomplete, "the list is incomplete")

		o.node = hanging{node}
		start := time.Now()
		seen := o.observe(t.Context())

		check.Equal(t, time.Since(start), time.Second)
		check.NoError(t, seen.statusErr)
		check.True(t, seen.warnings.Incomplete, "the list is incomplete")
	})
}

type hanging struct{ Observed }

func (h hanging) Status(ctx context.Context) (cluster.Status, error) {
	time.Sleep(time.Second)
	return h.Observed.Status(ctx)
}

func (hanging) Keyspaces(ctx context.Context, _ cluster.Level) ([]cluster.KeyspaceStats, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}
