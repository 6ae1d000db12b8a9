package members

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// startCluster starts nodes inside check.Bubble.
func startCluster(t *testing.T, nodes int) *harness.Cluster {
	c := harness.Start(t, nodes, harness.MemDisks{}.Tune)
	c.WaitReady(t)
	return c
}

// polled counts the polls of a node's status.
type polled struct {
	*cluster.Node
	polls atomic.Int32
}

func (p *polled) Status(ctx context.Context) (cluster.Status, error) {
	p.polls.Add(1)
	return p.Node.Status(ctx)
}

func TestStreamsShareOnePoller(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		node := &polled{Node: startCluster(t, 1).Node("n1")}
		w := &watch{observer: &observer{node: node}}
		wantPolls := func(want int32) {
			t.Helper()
			time.Sleep(watchPeriod)
			synctest.Wait()
			check.Equal(t, node.polls.Swap(0), want)
		}
		w.enter()
		w.enter()
		wantPolls(2) // at the start and after the period
		w.leave()
		wantPolls(1)
		w.leave()
		wantPolls(0)
		w.enter()
		wantPolls(2)
		w.leave()
	})
}
