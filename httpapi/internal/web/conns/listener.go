// Package conns manages the client connections of an http.Server.
//
//   - [Limit] limits the number of connections, and makes it cheap to set their deadlines.
//   - [Streams] limits the memory that HTTP/2 requests use.
//   - [Drain] tells long requests that the server is shutting down. [AwaitBacklog] waits until the server has
//     accepted the connections that the kernel has queued, and [Tracker] lets the open connections finish.
//
// The server must use [Tracker.Track] and [WithConn] as its hooks.
package conns

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"
)

const (
	// keptIdle is how long a connection may be idle before a new client can displace it. A new
	// connection needs this time for the round trips before its first request.
	keptIdle = time.Second
	// roomStep is how often a new client looks for an idle connection.
	roomStep = 50 * time.Millisecond
	// lastLook is how long a displaced connection waits for data that have already arrived.
	lastLook = 10 * time.Millisecond
	// crowdedFor is how long the listener is crowded after it has reached the limit.
	crowdedFor = time.Minute
)

// limitedListener limits the number of open connections, counts them, and logs a warning when it reaches the limit.
//
// At the limit, the listener makes room for a new connection by closing the connections that have been idle the
// longest. So a client cannot keep other clients out just by opening connections. If no connection is idle, the new
// connection waits until a response has been sent, and later connections wait in the kernel's backlog. Refusing them
// would only make their clients connect again.
//
// Closing an idle connection has a risk: the client may send a request at that very moment, and then cannot know
// whether the request had an effect. It is safer if the client closes the connection. So when the listener may soon
// have to make room, clients that pause between requests get "Connection: close" in their responses (see ShouldClose).
type limitedListener struct {
	net.Listener
	limit   int
	full    atomic.Bool // a connection waits
	crowded atomic.Bool // connections may be displaced
	metric  prometheus.Gauge
	log     hclog.Logger
	warning rate.Sometimes
	start   time.Time
	closed  chan struct{}
	close   func()
	left    chan struct{} // receives a value after a connection was closed
	reached time.Time     // when Accept last found the limit reached

	mu   sync.Mutex
	open map[*countedConn]bool
}

// Limit returns a listener with at most limit open connections, which it counts in metric.
func Limit(l net.Listener, limit int, metric prometheus.Gauge, log hclog.Logger) net.Listener {
	closed := make(chan struct{})
	return &limitedListener{
		Listener: l,
		limit:    limit,
		metric:   metric,
		log:      log,
		warning:  rate.Sometimes{Interval: time.Minute},
		start:    time.Now(),
		closed:   closed,
		close:    sync.OnceFunc(func() { close(closed) }),
		left:     make(chan struct{}, 1),
		open:     map[*countedConn]bool{},
	}
}

func (l *limitedListener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	conn := &countedConn{Conn: accepted, of: l}
	defer l.full.Store(false)

	if l.crowded.Load() && time.Since(l.reached) > crowdedFor {
		l.crowded.Store(false)
	}

	for limit := l.limit; !l.add(conn, limit); {
		l.crowded.Store(true)
		l.reached = time.Now()
		l.warning.Do(func() { l.log.Warn("connection limit reached, new clients must wait", "connections", l.limit) })
		l.full.Store(!l.displaceIdle())
		select {
		case <-l.left:
		case <-time.After(roomStep):
		case <-l.closed:
			limit++ // its client may have sent a request
		}
	}

	return newLazyConn(conn), nil
}

func (l *limitedListener) Close() error {
	l.close()
	return l.Listener.Close()
}

// add returns false if the limit is reached.
func (l *limitedListener) add(conn *countedConn, limit int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) >= limit {
		return false
	}
	conn.idle.Store(l.now())
	l.open[conn] = true
	l.metric.Inc()
	return true
}

func (l *limitedListener) remove(conn *countedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.open[conn] {
		return
	}
	delete(l.open, conn)
	l.metric.Dec()
	select {
	case l.left <- struct{}{}:
	default:
	}
}

// now returns the time since start. It is never 0.
func (l *limitedListener) now() int64 { return int64(time.Since(l.start)) + 1 }

// displaceIdle makes room for new connections by closing the connections that have been idle the longest. Finding them
// takes a scan of all connections, so it closes up to about 1% of the limit at once. It returns false if no connection
// is idle.
func (l *limitedListener) displaceIdle() (found bool) {
	type idleConn struct {
		*countedConn
		since int64
	}
	var idle []idleConn
	l.mu.Lock()
	now := l.now()
	for conn := range l.open {
		since := conn.idle.Load()
		if since < 0 && now+since < int64(roomStep) {
			found = true // it is about to end
		} else if since != 0 && since <= now-int64(keptIdle) {
			idle = append(idle, idleConn{conn, since})
		}
	}

	l.mu.Unlock()
	if found {
		return true
	}

	slices.SortFunc(idle, func(a, b idleConn) int { return cmp.Compare(a.since, b.since) })
	for _, conn := range idle[:min(len(idle), l.limit/100+1)] {
		if conn.idle.CompareAndSwap(conn.since, -now) { // no request has begun
			_ = conn.SetReadDeadline(time.Unix(1, 0)) // ends the Read in progress
			found = true
		}
	}
	return found
}

type countedConn struct {
	net.Conn
	of *limitedListener
	// idle is the time (see of.now) at which the connection became idle, or 0 during a request.
	// For a displaced connection, it is the negated time of the displacement.
	idle atomic.Int64
	// paused is set if the connection was idle for keptIdle before its latest request. It is
	// updated only while the listener is crowded.
	paused atomic.Bool
	// hasFreeStream is set from the time the connection is idle until Streams lets a request use it.
	hasFreeStream atomic.Bool
	isEvicted     atomic.Bool // by Streams
}

// Read ends a displaced connection unless something has already arrived: a busy machine may
// read it late. The lazyConn above restores the deadline.
func (c *countedConn) Read(p []byte) (n int, err error) {
	for {
		since := c.idle.Load()
		if since < 0 {
			_ = c.SetReadDeadline(time.Now().Add(lastLook))
		}

		n, err = c.Conn.Read(p)
		switch {
		case since < 0 && n > 0:
			c.idle.CompareAndSwap(since, c.of.now())
		case since < 0:
			return 0, io.EOF
		case n == 0 && c.idle.Load() < 0:
			continue
		}

		return n, err
	}
}

func (c *countedConn) Close() error {
	c.of.remove(c)
	return c.Conn.Close()
}

// CloseWrite closes the sending side of the connection, and discards any further input.
//
// net/http calls CloseWrite after it has answered a request that it will not read to the end, such as a request with
// too long a header. Half a second later, net/http closes the connection. If unread input remained then, the kernel
// would send a TCP reset, and the client might lose the response.
func (c *countedConn) CloseWrite() error {
	go io.Copy(io.Discard, c.Conn) // until Close
	return closeWrite(c.Conn)
}

func closeWrite(conn net.Conn) error {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return errors.ErrUnsupported
}

func countedOf(conn net.Conn) *countedConn {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if lazy, ok := conn.(*lazyConn); ok {
		conn = lazy.Conn
	}
	counted, _ := conn.(*countedConn)
	return counted
}

// trackIdle records when a connection of a limitedListener becomes idle or active.
func trackIdle(conn net.Conn, state http.ConnState) {
	counted := countedOf(conn)
	switch {
	case counted == nil:
	case state == http.StateActive:
		since := counted.idle.Swap(0)
		if counted.of.crowded.Load() {
			counted.paused.Store(since != 0 && counted.of.now()-since >= int64(keptIdle))
		}
	case state == http.StateIdle:
		counted.idle.Store(counted.of.now())
		counted.hasFreeStream.Store(true)
	}
}

type connKey struct{}

// WithConn is a ConnContext hook. It makes the connection known to ShouldClose,
// ResetUnlessFinished and Streams.
func WithConn(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, countedOf(conn))
}

// ShouldClose reports whether the response to r should ask the client to close its connection. There are two reasons:
//   - The limit on connections is reached, and a new connection is waiting.
//   - The listener may soon close idle connections to make room, and this client pauses between requests for long
//     enough to count as idle.
func ShouldClose(r *http.Request) bool {
	conn, _ := r.Context().Value(connKey{}).(*countedConn)
	return conn != nil && (conn.of.full.Load() || conn.of.crowded.Load() && conn.paused.Load())
}
