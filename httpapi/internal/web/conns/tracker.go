package conns

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// lingerStep is how often Linger checks for open connections.
const lingerStep = 5 * time.Millisecond

// Tracker tracks the open connections of a server. Its zero value is ready to use.
type Tracker struct {
	open        atomic.Int64
	unusedCount atomic.Int64
	unused      sync.Map // the set of connections without a request so far
}

// Track is the server's ConnState hook.
func (c *Tracker) Track(conn net.Conn, state http.ConnState) {
	trackIdle(conn, state)
	switch state {
	case http.StateNew:
		c.open.Add(1)
		c.unused.Store(conn, nil)
		c.unusedCount.Add(1)
		return
	case http.StateHijacked, http.StateClosed:
		c.open.Add(-1)
	}

	if c.unusedCount.Load() > 0 {
		if _, was := c.unused.LoadAndDelete(conn); was {
			c.unusedCount.Add(-1)
		}
	}
}

// Linger waits until all connections are closed, or for longest. It then closes the connections
// that have never sent a request, because http.Server.Shutdown would wait for them.
func (c *Tracker) Linger(ctx context.Context, longest time.Duration) {
	waitWhile(ctx, longest, lingerStep, func() bool { return c.open.Load() > 0 })
	c.unused.Range(func(conn, _ any) bool {
		conn.(net.Conn).Close()
		return true
	})
}
