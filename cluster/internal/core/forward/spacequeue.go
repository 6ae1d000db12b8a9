package forward

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
)

const (
	maxSpaceRPCs  = 64 // RPCs in flight; with the shared RPCs, it must stay below rpc's maxHandlers
	minSpaceCalls = 64 // calls that a key space may queue even if the queue is full
)

// spaceQueue groups calls by key space. Those that arrive while an RPC for their key space is
// in flight share the next one. It holds the calls that got failure.ErrWouldWait, so its RPCs
// may take as long as they need.
type spaceQueue[T any] struct {
	maxCount int
	maxBytes int
	size     func(T) (count, bytes int)
	send     func([]T)     // returns once all calls are answered
	slots    chan struct{} // one for each RPC in flight

	mu      sync.Mutex
	count   int                         // the number of waiting calls
	waiting map[string][]waitingCall[T] // by key space; one goroutine serves each
}

type waitingCall[T any] struct {
	ctx  context.Context // the caller's context
	call T
}

func newSpaceQueue[T any](maxCount, maxBytes int, size func(T) (int, int), send func([]T)) *spaceQueue[T] {
	return &spaceQueue[T]{
		maxCount: maxCount,
		maxBytes: maxBytes,
		size:     size,
		send:     send,
		slots:    make(chan struct{}, maxSpaceRPCs),
		waiting:  map[string][]waitingCall[T]{},
	}
}

// add queues the call. After an error, the call has had no effect.
func (q *spaceQueue[T]) add(ctx context.Context, space string, call T) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	calls, running := q.waiting[space]
	if q.count >= propose.MaxQueuedCalls && len(calls) >= minSpaceCalls {
		return failure.ErrBusy
	}
	q.count++
	q.waiting[space] = append(calls, waitingCall[T]{ctx, call})
	if !running {
		go q.run(space)
	}
	return nil
}

// run sends the calls of a key space until none is waiting.
func (q *spaceQueue[T]) run(space string) {
	for group := q.next(space); group != nil; group = q.next(space) {
		q.slots <- struct{}{}
		q.send(group)
		<-q.slots
	}
}

// next returns the calls for the next RPC. It drops those whose callers have given up, because
// their keys would be lost.
func (q *spaceQueue[T]) next(space string) (group []T) {
	q.mu.Lock()
	defer q.mu.Unlock()

	calls, count, bytes := q.waiting[space], 0, 0
	for len(calls) > 0 {
		first := calls[0]
		if first.ctx.Err() == nil {
			c, b := q.size(first.call)
			if count, bytes = count+c, bytes+b; len(group) > 0 && (count > q.maxCount || bytes > q.maxBytes) {
				break
			}
			group = append(group, first.call)
		}
		calls = calls[1:]
		q.count--
	}

	if q.waiting[space] = calls; group == nil {
		delete(q.waiting, space)
	}
	return group
}

// answerMargin is the most time that the leader reserves for its answer to travel. If the
// answer "no keys" arrived after the caller's deadline, the outcome would be unknown.
const answerMargin = 200 * time.Millisecond

// deadlines are the first and last deadline of the calls in one RPC.
type deadlines struct{ first, last time.Time }

func (d *deadlines) add(t time.Time) {
	if d.first.IsZero() || t.Before(d.first) {
		d.first = t
	}
	if t.After(d.last) {
		d.last = t
	}
}

// leaderDeadline returns the deadline for the leader. In an RPC that waits for keys, it is
// early enough for the answer to reach the caller with the first deadline.
func (d *deadlines) leaderDeadline(noWait bool) time.Time {
	if noWait {
		return d.last
	}
	return d.first.Add(-min(answerMargin, time.Until(d.first)/10))
}

// errorFor returns the error for a caller with this deadline. If the RPC timed out because of
// another caller's earlier deadline, that is ErrWouldWait, so the caller retries.
func (d *deadlines) errorFor(err error, deadline time.Time) error {
	if errors.Is(err, failure.ErrBusy) && deadline.Sub(d.first) > answerMargin {
		return failure.ErrWouldWait
	}
	return err
}

// peerContext has a different deadline for the peer than for the caller.
type peerContext struct {
	context.Context
	deadline time.Time
}

func (t peerContext) Deadline() (time.Time, bool) { return t.deadline, true }
