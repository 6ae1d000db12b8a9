package await

import (
	"context"
	"sync/atomic"
	"time"
)

// sharedTick is the longest wait for a tick.
const sharedTick = 50 * time.Millisecond

// SharedTimer is a cheap way for many requests to wait for their answers: they all share one timer. The timer runs
// only while a request waits. The zero value is ready to use.
//
// Normally each request would wait on its own context, which needs a timer and a registration with each parent
// context. That costs about a tenth of the leader's work to create a short link. So a request ignores its context
// at first, and waits only for its answer or for the next tick of the shared timer. Nearly all answers arrive
// before the tick. Only a request that is still unanswered then waits on its context too.
type SharedTimer struct {
	next atomic.Pointer[chan struct{}] // nil if no tick is scheduled
}

// tick returns a channel that is closed at the next tick. All callers until then share the channel
// and its timer, which is cheaper than a timer for each.
func (s *SharedTimer) tick() <-chan struct{} {
	for {
		if next := s.next.Load(); next != nil {
			return *next
		}

		// No tick is scheduled. Of the callers that race here, one schedules it.
		next := make(chan struct{})
		if s.next.CompareAndSwap(nil, &next) {
			time.AfterFunc(sharedTick, func() { close(*s.next.Swap(nil)) })
		}
	}
}

// Await waits for an answer, and returns false if ctx ends first. It notices a deadline on time,
// but may notice a cancellation up to sharedTick late.
func (s *SharedTimer) Await(ctx context.Context, answered <-chan struct{}) bool {
	deadline, hasDeadline := ctx.Deadline()
	tickComesFirst := !hasDeadline || time.Until(deadline) > sharedTick
	if tickComesFirst {
		select {
		case <-answered:
			return true
		case <-s.tick():
		}
	}

	select {
	case <-answered:
		return true
	case <-ctx.Done():
		return false
	}
}
