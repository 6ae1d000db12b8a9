package chaos

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
)

// unaccepted is the error of a plain request whose connection waited in the kernel's backlog when
// the listener closed. A node empties its backlog first, but it cannot do that and close in one step.
type unaccepted struct {
	error
	url string
}

func (u unaccepted) Unwrap() error { return u.error }

// watchedConn records what happens to a connection, because the error of net/http does not tell.
// The kernel reports a reset to either the reader or the writer, and the other one may fail first.
// And net/http calls a connection reused even if it went to the pool without a request.
type watchedConn struct {
	net.Conn
	calls    sync.RWMutex // Read and Write hold it for reading
	answered atomic.Bool
	reset    atomic.Bool
}

func dialWatched(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: conn}, nil
}

func (c *watchedConn) Read(p []byte) (int, error) {
	n, err := c.watch(c.Conn.Read, p)
	if n > 0 {
		c.answered.Store(true)
	}
	return n, err
}

func (c *watchedConn) Write(p []byte) (int, error) { return c.watch(c.Conn.Write, p) }

func (c *watchedConn) watch(call func([]byte) (int, error), p []byte) (int, error) {
	c.calls.RLock()
	defer c.calls.RUnlock()

	n, err := call(p)
	if errors.Is(err, syscall.ECONNRESET) {
		c.reset.Store(true)
	}
	return n, err
}

// wasUnaccepted reports whether a failed connection was reset before its first answer, by a node
// that no longer listens. A node that reads a request and hangs up causes no reset. One that accepts
// a connection and closes it unread looks the same as the kernel, so the tests of httpapi cover that.
func (c *watchedConn) wasUnaccepted() bool {
	if c.answered.Load() {
		return false
	}

	// A call may have got the reset, and not have recorded it yet.
	c.Close()
	c.calls.Lock()
	defer c.calls.Unlock()

	return c.reset.Load() && refuses(c.RemoteAddr().String())
}

// refuses reports whether nothing listens at addr.
func refuses(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, crossingWithin)
	if err != nil {
		return isRefused(err)
	}
	conn.Close()
	return false
}
