package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/clocks"
	"github.com/kgs-cluster/kgs/cluster/internal/transfer"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// clusterClock returns the replicated time and the current time.
func (n *Node) clusterClock() Clock {
	c := Clock{Nodes: n.cfg.Now()}
	if state, err := n.machine.State(); err == nil {
		c.Cluster = time.UnixMilli(state.Clock)
	}
	return c
}

// Ahead returns how far the cluster's clock is ahead of the nodes', or 0 if that is at most a minute.
// SetClock corrects it. A clock that is behind is harmless: the next entry advances it.
func (c Clock) Ahead() time.Duration {
	if ahead := c.Cluster.Sub(c.Nodes); ahead > clocks.Tolerance {
		return ahead
	}
	return 0
}

func (c Clock) remark() string {
	if c.Ahead() == 0 {
		return ""
	}
	return fmt.Sprintf("the cluster's clock is %s the nodes': links expire by it; 'kgs cluster clock --set' sets it right", clocks.Describe(c.Ahead()))
}

// Now returns this node's time, or the majority's if this node's clock is wrong.
func (n *Node) Now() time.Time { return n.cfg.Now() }

func (n *Node) clockCheck() Check {
	fault := n.clock.Fault()
	return Check{Name: "clock", OK: fault == "", Detail: fault, Remark: n.clusterClock().remark()}
}

// ClockSet is the result of SetClock.
type ClockSet struct {
	Changed uint64 // rows
	Next    string // where the next call continues; "" when done
	Index   uint64 // as in Outcome
}

// SetClock sets the cluster's clock back to the leader's time, which must be close to now. It also
// corrects the timestamps written while the clock was ahead, as many as the deadline allows. from is "" or
// the Next of the previous call. SetClock is safe to repeat.
func (n *Node) SetClock(ctx context.Context, now time.Time, from string) (ClockSet, error) {
	set, began := ClockSet{Next: from}, time.Now()
	enough := began.Add(time.Until(await.Deadline(ctx)) / 2)
	for {
		op := &pb.SetClock{Time: now.Add(time.Since(began)).UnixMilli(), From: set.Next}
		r, err := n.writes.WriteOne(ctx, &pb.Command{Op: &pb.Command_SetClock{SetClock: op}})
		if err != nil {
			return set, err
		}
		set = ClockSet{set.Changed + r.Count, r.Next, r.Index}
		if set.Next == "" || time.Now().After(enough) {
			return set, nil
		}
	}
}

func (n *Node) watchClock(ctx context.Context) {
	n.clock.Run(ctx, clocks.Cluster{
		Peers: n.peers, Log: n.log, Remark: func() string { return n.clusterClock().remark() },
		StepDown: func(ctx context.Context) (stuck bool) {
			if !n.lead.Serves() {
				return false
			}
			err := n.transferToAny(ctx)
			return errors.Is(err, ErrRefused) && err != transfer.ErrInProgress
		},
	})
}
