// Package await lets requests wait cheaply and with a deadline.
//
// Under load, many requests wait for the same thing, so they can share the cost:
//
//   - A [Batcher] combines requests into a batch, which becomes one log entry or one RPC. A limited number
//     of batches can be in flight, that is, sent but not yet answered.
//   - [Rounds] lets all waiting readers share one query for the log index that their node must apply before
//     they can read up-to-date data. Each such query is called a round.
//   - A [SharedTimer] gives all waiting requests one timer.
//
// A new batch or round normally waits until earlier ones are answered. If the nodes are far apart, that wait
// could delay every request by an extra round trip. In that case batches and rounds may overlap: each starts
// a short time after the previous one, without waiting for its answer. That time is called the gap.
//
// A [Claim] tells a caller that gives up whether its request may have had an effect. [Futures] makes sure
// that nobody waits forever for a raft instance that has shut down.
package await

import (
	"context"
	"sync/atomic"
	"time"
)

// MaxRequestTime limits how long a request waits. It is a little more than the longest deadline
// that clients may set.
const MaxRequestTime = 35 * time.Second

// Deadline returns the deadline of ctx, or else the time after MaxRequestTime. A request thus has
// a time limit even if its caller has set none.
func Deadline(ctx context.Context) time.Time {
	if deadline, ok := ctx.Deadline(); ok {
		return deadline
	}
	return time.Now().Add(MaxRequestTime)
}

// Claim decides the race between a worker that begins a request and a caller that gives up on
// it. If the caller wins, it knows that the request had no effect.
type Claim struct{ taken atomic.Bool }

// Take reports true to its first caller only.
func (c *Claim) Take() bool { return c.taken.CompareAndSwap(false, true) }
