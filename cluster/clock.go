package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/control/clocks"
	"github.com/kgs-cluster/kgs/cluster/internal/control/transfer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Now returns this node's time, or the majority's if this node's clock is wrong.
func (n *Node) Now() time.Time { return n.cfg.Now() }

// ClockSet is the result of SetClock.
type ClockSet struct {
	Changed uint64 // the number of rows that were corrected
	Next    string // where the next call continues; "" when done
	Index   uint64 // as in Outcome
}

// SetClock repairs the cluster's clock, which is the latest timestamp in the log. That clock normally never goes
// back, so it stays ahead if a leader once wrote a time in the future. SetClock sets it back to the current
// leader's time.
//
// The current leader's time may be wrong too. As a check, the caller passes its own time in the parameter now.
// SetClock fails unless that time is close to the leader's.
//
// SetClock also corrects the timestamps that were written while the cluster's clock was ahead. If they are too many
// to correct before the deadline, that takes several calls. Pass "" as the parameter from in the first call. In
// each further call, pass the field Next of the previous result, until Next is "". SetClock is safe to repeat.
func (n *Node) SetClock(ctx context.Context, now time.Time, from string) (ClockSet, error) {
	// Each log entry corrects some rows. The loop stops once half of the time until the deadline
	// has passed, so that its last entry can finish in time.
	began := time.Now()
	stopAt := began.Add(time.Until(await.Deadline(ctx)) / 2)

	set := ClockSet{Next: from}
	for {
		// now was the caller's time when the call began, so add what has passed since.
		op := &pb.SetClock{Time: now.Add(time.Since(began)).UnixMilli(), From: set.Next}
		result, err := n.writes.WriteOne(ctx, &pb.Command{Op: &pb.Command_SetClock{SetClock: op}})
		if err != nil {
			return set, err
		}

		set.Changed += result.Count
		set.Next = result.Next
		set.Index = result.Index
		if set.Next == "" || time.Now().After(stopAt) {
			return set, nil
		}
	}
}

// watchClock compares this node's clock with those of the others until ctx ends. If this node
// leads and its clock is wrong, it hands leadership over.
func (n *Node) watchClock(ctx context.Context) {
	n.clock.Run(ctx, clocks.Cluster{
		Peers:    n.peers,
		Log:      n.log,
		Machine:  n.machine,
		StepDown: n.stepDownForClock,
	})
}

// stepDownForClock hands leadership over, because this node's clock is wrong. It reports whether
// the node is stuck as the leader, because no other can take over.
func (n *Node) stepDownForClock(ctx context.Context) (stuck bool) {
	if !n.leadership.Serves() {
		return false
	}

	// The node is stuck if the transfer is refused. ErrInProgress is a refusal too, but does not
	// count: it only lasts until another transfer or a restore has ended.
	err := n.transferToAny(ctx)
	return errors.Is(err, ErrRefused) && err != transfer.ErrInProgress
}
