package forward

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
)

// answerMargin is the most time that the leader reserves for its answer to travel. If the
// answer "no keys" arrived after the caller's deadline, the outcome would be unknown.
const answerMargin = 200 * time.Millisecond

// rpcDeadlines reconciles the deadlines of the calls that share one RPC.
type rpcDeadlines struct {
	wait  issuer.WaitMode // whether the leader may wait for keys in this RPC
	first time.Time       // the earliest deadline of a call
	last  time.Time       // the latest one, until which this node waits for the answer
}

// add includes the deadline of one more call that shares the RPC. The earliest deadline limits how
// long the leader waits for keys. The latest one limits how long this node waits for the answer.
func (d *rpcDeadlines) add(deadline time.Time) {
	if d.first.IsZero() || deadline.Before(d.first) {
		d.first = deadline
	}
	if deadline.After(d.last) {
		d.last = deadline
	}
}

// forLeader returns the deadline that the leader gets for an RPC. One RPC carries the requests of several callers,
// each with its own deadline. If the RPC forbids the leader to wait for keys, the leader gets the latest of these
// deadlines.
//
// If the RPC lets the leader wait, the leader gets slightly less than the earliest deadline. For example, if two
// callers have 1 s and 5 s left, the leader gets 0.9 s, which leaves 0.1 s for its answer to travel. Even a refusal
// then reaches every caller in time. A caller without an answer would have to report "outcome unknown".
func (d *rpcDeadlines) forLeader() time.Time {
	if d.wait == issuer.NoWait {
		return d.last
	}
	margin := min(answerMargin, time.Until(d.first)/10)
	return d.first.Add(-margin)
}

// errorFor returns the error that one caller of a shared RPC should get, given the leader's error (possibly
// nil) and that caller's deadline. It keeps a caller from failing because of another caller's shorter
// deadline.
//
// For example, two callers have 1 s and 5 s left. The leader waits for keys only until shortly before the
// first deadline, and then answers ErrBusy to both. The second caller still has time, so errorFor gives it
// ErrWouldWait instead, which makes it retry.
func (d *rpcDeadlines) errorFor(err error, deadline time.Time) error {
	if d.wait == issuer.NoWait || !errors.Is(err, failure.ErrBusy) {
		return err
	}

	// The leader gives up as much as answerMargin before the first deadline (see forLeader). A
	// retry is only worthwhile for a caller whose deadline is clearly later.
	hasTimeLeft := deadline.Sub(d.first) > answerMargin
	if hasTimeLeft {
		return failure.ErrWouldWait
	}
	return err
}

// peerContext reports a deadline that may be earlier than the one at which it ends. The RPC
// client sends the reported deadline to the peer, and itself waits until the context ends.
type peerContext struct {
	context.Context
	deadline time.Time
}

// Deadline returns the deadline for the peer.
func (c peerContext) Deadline() (time.Time, bool) { return c.deadline, true }
