// Package pace limits how often a node repeats something. It has tickers for background tasks, and a filter that
// keeps the same message from flooding the log. [Gap] decides whether a node should send further requests to
// another node before the previous requests are answered.
package pace

import (
	"context"
	"sync"
	"time"
)

// Ticks yields after each interval, until ctx ends. It skips ticks while the loop's body is slow.
func Ticks(ctx context.Context, interval time.Duration) func(yield func() bool) {
	return func(yield func() bool) { tick(ctx, time.Tick(interval), yield) }
}

// NowAndTicks is like Ticks, but also yields at once.
func NowAndTicks(ctx context.Context, interval time.Duration) func(yield func() bool) {
	return func(yield func() bool) {
		if ticks := time.Tick(interval); ctx.Err() == nil && yield() {
			tick(ctx, ticks, yield)
		}
	}
}

func tick(ctx context.Context, ticks <-chan time.Time, yield func() bool) {
	for {
		select {
		case <-ticks:
		case <-ctx.Done():
		}
		if ctx.Err() != nil || !yield() {
			return
		}
	}
}

// RestartTime is how long a member may be away before the others log a warning. An admin cannot act
// on a warning about a node that is restarting. The status shows the absence at once.
const RestartTime = 20 * time.Second

// Messages lets each message through once a minute. The zero value is ready, and safe for
// concurrent use.
type Messages struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// maxMessages limits how many messages are remembered, because strangers can cause any number
// of them.
const maxMessages = 1024

// Allow reports whether the caller should log the message with this key now.
func (m *Messages) Allow(key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.last[key]) < time.Minute {
		return false
	}
	if m.last == nil || len(m.last) >= maxMessages {
		m.last = map[string]time.Time{}
	}
	m.last[key] = time.Now()
	return true
}

// Wake signals a channel with room for one value, unless a signal is pending. So any number of
// calls cause one more round of the task that waits for it.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
