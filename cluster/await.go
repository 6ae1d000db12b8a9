package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Waiting for a context to end needs a timer and an entry in its parent contexts, which is a tenth of
// what a creation costs the leader. Nearly all answers come soon. So callers wait for the next shared
// tick before they touch their context.

// pulseTick is the longest wait for a tick.
const pulseTick = 50 * time.Millisecond

// pulse is a tick that many callers share. It only runs while callers wait. The zero value is ready to use.
type pulse struct {
	next atomic.Pointer[chan struct{}] // nil if no tick is scheduled
}

// tick returns a channel that is closed at the next tick.
func (p *pulse) tick() <-chan struct{} {
	for {
		if next := p.next.Load(); next != nil {
			return *next
		}
		if p.next.CompareAndSwap(nil, new(make(chan struct{}))) {
			time.AfterFunc(pulseTick, func() { close(*p.next.Swap(nil)) })
		}
	}
}

// await waits for an answer. It returns false if ctx ends first, which it notices at the next tick, or in
// time for an earlier deadline.
func (p *pulse) await(ctx context.Context, answered <-chan struct{}) bool {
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

// attemptContext ends with the context of a request or that of a leader. It joins them only when a caller
// waits for it.
type attemptContext struct {
	context.Context
	leader context.Context

	mu       sync.Mutex
	both     context.Context // nil until Done is called
	end      func()
	released bool
}

func (t *attemptContext) Done() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.both == nil {
		both, cancel := context.WithCancel(t.Context)
		stop := context.AfterFunc(t.leader, cancel)
		t.both, t.end = both, func() {
			stop()
			cancel()
		}
		if t.released {
			t.end()
		}
	}
	return t.both.Done()
}

func (t *attemptContext) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.both != nil:
		return t.both.Err()
	case t.released:
		return context.Canceled
	case t.Context.Err() != nil:
		return t.Context.Err()
	}
	return t.leader.Err()
}

func (t *attemptContext) Value(key any) any {
	t.mu.Lock()
	both := t.both
	t.mu.Unlock()
	if both != nil {
		return both.Value(key) // lets child contexts attach without a goroutine
	}
	return t.Context.Value(key)
}

func (t *attemptContext) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.released = true
	if t.end != nil {
		t.end()
	}
}
