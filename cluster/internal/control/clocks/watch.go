package clocks

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Cluster is what Run needs of the node.
type Cluster struct {
	Machine *fsm.Machine
	Peers   *peers.Poller
	Log     hclog.Logger
	// StepDown transfers leadership if this node leads, and reports whether it has to stay
	// because no other can.
	StepDown func(ctx context.Context) (stuck bool)
}

// compare asks all other voters what time it is.
func (c *Clock) compare(ctx context.Context, poller *peers.Poller) {
	voters, err := poller.Poll(ctx, peers.IsVoter)
	if err != nil {
		return
	}

	var others []raft.ServerID
	for _, m := range voters {
		if string(m.ID) == c.node {
			continue
		}

		others = append(others, m.ID)
		if m.Err == nil {
			c.hear(m.ID, m.Status.Clock, m.Asked, m.Answered)
		}
	}

	c.judge(others, len(voters))
}

// Verify checks a new leader's clock before it stamps an entry. The voters have just elected
// it, so it waits only briefly for their answers.
func (c *Clock) Verify(ctx context.Context, poller *peers.Poller) {
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	for !c.isSure() && ctx.Err() == nil {
		c.compare(ctx, poller)
		cancelable.Sleep(ctx, verifyRetry)
	}
}

// Run updates the view, and transfers leadership if this node's clock is wrong.
func (c *Clock) Run(ctx context.Context, cluster Cluster) {
	wrong, ahead := false, false // as last logged
	for {
		c.compare(ctx, cluster.Peers)
		if is := c.Wrong() != 0; is != wrong {
			wrong = is
			if wrong {
				cluster.Log.Error("this node cannot lead", "reason", c.Fault())
			} else {
				cluster.Log.Info("this node's clock is right again")
			}
		}

		if remark := c.Remark(cluster.Machine); (remark != "") != ahead {
			ahead = !ahead
			if ahead {
				cluster.Log.Warn(remark)
			}
		}

		c.stuck.Store(wrong && cluster.StepDown(ctx))
		wait := pollInterval
		if wrong || !c.isSure() {
			wait = pollSoon
		}

		select {
		case <-time.After(wait):
		case <-c.jumped:
		case <-ctx.Done():
			return
		}
	}
}
