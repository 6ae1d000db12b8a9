package conns

import (
	"errors"
	"math"
	"net"
	"os"
	"sync"
	"time"
)

// lazyConn is a connection whose deadlines are cheap to change. net/http changes the deadlines five times per request.
// On a plain connection, each change resets a runtime timer, which takes 5% of the time of a redirect.
//
// When a deadline moves to a later time, lazyConn only records the new deadline, and leaves the timer alone. If the
// timer then fires too early, Read or Write sets it to the recorded deadline, and continues.
//
// lazyConn must wrap the connection below TLS, because a TLS connection is unusable after a write has timed out.
type lazyConn struct {
	net.Conn
	read, write lazyDeadline
}

func newLazyConn(conn net.Conn) *lazyConn {
	now := time.Now()
	return &lazyConn{conn,
		lazyDeadline{set: conn.SetReadDeadline, epoch: now, deadline: never, timer: never},
		lazyDeadline{set: conn.SetWriteDeadline, epoch: now, deadline: never, timer: never}}
}

func (c *lazyConn) Read(p []byte) (n int, err error) {
	if !c.read.begin() {
		return 0, os.ErrDeadlineExceeded
	}
	defer c.read.end()
	for {
		n, err = c.Conn.Read(p)
		if n > 0 || !c.read.early(err) {
			return n, err
		}
	}
}

func (c *lazyConn) Write(p []byte) (written int, err error) {
	if !c.write.begin() {
		return 0, os.ErrDeadlineExceeded
	}
	defer c.write.end()
	for {
		n, err := c.Conn.Write(p[written:])
		written += n
		if !c.write.early(err) {
			return written, err
		}
	}
}

func (c *lazyConn) CloseWrite() error { return closeWrite(c.Conn) }

func (c *lazyConn) SetReadDeadline(t time.Time) error  { return c.read.change(t) }
func (c *lazyConn) SetWriteDeadline(t time.Time) error { return c.write.change(t) }

func (c *lazyConn) SetDeadline(t time.Time) error {
	return errors.Join(c.read.change(t), c.write.change(t))
}

// lazyDeadline is the deadline for one direction. While a call runs, its timer never expires
// later than the deadline.
type lazyDeadline struct {
	set   func(time.Time) error // sets the timer
	epoch time.Time

	mu              sync.Mutex
	deadline, timer time.Duration // since epoch
	running         int           // calls between begin and end
}

const never = math.MaxInt64

func (d *lazyDeadline) change(t time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.deadline = never
	if !t.IsZero() {
		d.deadline = t.Sub(d.epoch)
	}
	if d.timer <= d.deadline || d.deadline < 0 && d.running == 0 {
		return nil
	}
	return d.move()
}

// move sets the timer to the deadline.
func (d *lazyDeadline) move() error {
	var t time.Time
	d.timer = d.deadline
	if d.timer != never {
		t = d.epoch.Add(d.timer)
	}
	return d.set(t)
}

// begin reports whether a Read or a Write may start. It returns false if the deadline is in the distant past, which is
// how net/http cancels a Read.
//
// net/http starts a background Read during a request, and cancels it afterwards. If the handler was quick, that Read
// has not started yet. lazyDeadline then records the deadline without the cost of changing the timer, and relies on
// begin to make the Read fail.
func (d *lazyDeadline) begin() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.deadline < 0 {
		return false
	}

	d.running++
	if d.timer < 0 { // the call would fail at once and have to be repeated
		_ = d.move() // fails only if the connection is closed, and then so will the caller
	}
	return true
}

func (d *lazyDeadline) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running--
}

// early reports whether err comes from a timer that expired before the deadline. If so, it sets
// the timer to the deadline.
func (d *lazyDeadline) early(err error) bool {
	if err == nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.deadline > 0 &&
		errors.Is(err, os.ErrDeadlineExceeded) &&
		d.deadline > time.Since(d.epoch) &&
		d.move() == nil
}
