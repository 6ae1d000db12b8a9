package await

import (
	"context"
	"sync/atomic"
	"time"
)

// Waiting for a context to end needs a timer and an entry in its parent contexts, which is a tenth of
// what a new link costs the leader. Nearly all answers come soon. So callers wait for the next shared
// tick before they touch their context.

// pulseTick is the longest wait for a tick.
const pulseTick = 50 * time.Millisecond

// Pulse is a tick that many callers share. It only runs while callers wait. The zero value is ready to use.
type Pulse struct {
	next atomic.Pointer[chan struct{}] // nil if no tick is scheduled
}

// tick returns a channel that is closed at the next tick.
func (p *Pulse) tick() <-chan struct{} {
	for {
		if next := p.next.Load(); next != nil {
			return *next
		}
		if p.next.CompareAndSwap(nil, new(make(chan struct{}))) {
			time.AfterFunc(pulseTick, func() { close(*p.next.Swap(nil)) })
		}
	}
}

// Await waits for an answer. It returns false if ctx ends first, which it notices at the next tick, or in
// time for an earlier deadline.
func (p *Pulse) Await(ctx context.Context, answered <-chan struct{}) bool {
	if end, ok := ctx.Deadline(); !ok || time.Until(end) > pulseTick {
		select {
		case <-answered:
			return true
		case <-p.tick():
		}
	}
	select {
	case <-answered:
		return true
	case <-ctx.Done():
		return false
	}
}
