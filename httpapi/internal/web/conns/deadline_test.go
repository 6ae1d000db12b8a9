package conns

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// lazyCase is a connection in virtual time.
type lazyCase struct {
	t     *testing.T
	conn  *lazyConn
	inner *countingConn
	peer  net.Conn
	start time.Time
}

// countingConn counts the calls.
type countingConn struct {
	net.Conn
	set, reads int
}

func (c *countingConn) SetReadDeadline(t time.Time) error {
	c.set++
	return c.Conn.SetReadDeadline(t)
}

func (c *countingConn) Read(p []byte) (int, error) {
	c.reads++
	return c.Conn.Read(p)
}

func withLazyConn(t *testing.T, f func(c *lazyCase)) {
	check.Bubble(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer here.Close()
		defer there.Close()
		inner := &countingConn{Conn: here}
		f(&lazyCase{t, newLazyConn(inner), inner, there, time.Now()})
	})
}

// in returns the time some seconds after the start.
func (c *lazyCase) in(seconds int) time.Time {
	return c.start.Add(time.Duration(seconds) * time.Second)
}

// sends makes the peer send a byte.
func (c *lazyCase) sends(after time.Duration) {
	go func() {
		time.Sleep(after)
		_, _ = c.peer.Write([]byte("x"))
	}()
}

// reads expects the next byte, or a timeout, after some seconds.
func (c *lazyCase) reads(timeout bool, seconds int) {
	c.t.Helper()
	began := time.Now()
	_, err := c.conn.Read(make([]byte, 1))
	if took := time.Since(began); errors.Is(err, os.ErrDeadlineExceeded) != timeout ||
		(err != nil) != timeout ||
		took.Truncate(time.Second) != time.Duration(seconds)*time.Second {
		c.t.Errorf("after %s: %v, want a timeout: %t, after %d s", took, err, timeout, seconds)
	}
}

func TestLazyConnTimesOut(t *testing.T) {
	withLazyConn(t, func(c *lazyCase) {
		_ = c.conn.SetReadDeadline(c.in(10))
		c.reads(true, 10)
		c.reads(true, 0) // the deadline has passed
		_ = c.conn.SetReadDeadline(c.in(11))
		c.reads(true, 1)
		_ = c.conn.SetDeadline(time.Time{})
		c.sends(time.Hour)
		c.reads(false, 3600)
	})
}

func TestLazyConnMeetsAnEarlierTimer(t *testing.T) {
	for name, later := range map[string]time.Duration{"a later deadline": time.Hour, "none": 0} {
		t.Run(name, func(t *testing.T) {
			withLazyConn(t, func(c *lazyCase) {
				_ = c.conn.SetReadDeadline(c.in(10))
				c.sends(5 * time.Second)
				c.reads(false, 5)
				deadline := time.Time{}
				if later != 0 {
					deadline = c.start.Add(later)
				}
				_ = c.conn.SetReadDeadline(deadline)
				c.sends(60 * time.Second)
				c.reads(false, 60)
				if later != 0 {
					c.reads(true, 3600-65)
				}
			})
		})
	}
}

// net/http interrupts a read by setting a deadline.
func TestLazyConnDeadlineComesWhileOneWaits(t *testing.T) {
	withLazyConn(t, func(c *lazyCase) {
		_ = c.conn.SetReadDeadline(c.in(100))
		time.AfterFunc(time.Second, func() { _ = c.conn.SetReadDeadline(c.in(5)) })
		c.reads(true, 5)

		_ = c.conn.SetReadDeadline(time.Time{})
		time.AfterFunc(time.Second, func() { _ = c.conn.SetReadDeadline(time.Unix(1, 0)) })
		c.reads(true, 1)
		_ = c.conn.SetReadDeadline(time.Time{})
		c.sends(time.Minute)
		c.reads(false, 60)
	})
}

func TestLazyConnWritesOn(t *testing.T) {
	withLazyConn(t, func(c *lazyCase) {
		_ = c.conn.SetWriteDeadline(c.in(1))
		go io.ReadFull(c.peer, make([]byte, 1))
		if _, err := c.conn.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
		_ = c.conn.SetWriteDeadline(c.in(100)) // the timer is at 1 s
		const all = "in two pieces"
		got := make([]byte, len(all))
		go func() {
			_, _ = c.peer.Read(got[:2])
			time.Sleep(10 * time.Second)
			_, _ = io.ReadFull(c.peer, got[2:])
		}()
		if n, err := c.conn.Write([]byte(all)); n != len(all) || err != nil {
			t.Errorf("wrote %d bytes: %v, want all %d", n, err, len(all))
		}
		synctest.Wait()
		if string(got) != all {
			t.Errorf("%q has come, want %q", got, all)
		}
		if n, err := c.conn.Write([]byte("nobody reads")); n != 0 ||
			!errors.Is(err, os.ErrDeadlineExceeded) ||
			time.Now() != c.in(100) {
			t.Errorf("after %s: %d bytes, %v, want a timeout after 100 s", time.Since(c.start), n, err)
		}
	})
}

// For each request, net/http sets five deadlines, and one more to interrupt the read that waits for the
// client to disconnect. None of them must cause an extra read.
func TestLazyConnLeavesTheTimerAlone(t *testing.T) {
	const idleTimeout, readHeaderTimeout, readTimeout = 2 * time.Minute, 10 * time.Second, time.Minute
	withLazyConn(t, func(c *lazyCase) {
		const requests = 100
		for range requests {
			_ = c.conn.SetReadDeadline(time.Now().Add(idleTimeout))
			c.sends(time.Millisecond)
			c.reads(false, 0)
			_ = c.conn.SetReadDeadline(time.Time{})
			_ = c.conn.SetReadDeadline(time.Now().Add(readHeaderTimeout))
			_ = c.conn.SetReadDeadline(time.Now().Add(readTimeout))
			broken := make(chan struct{})
			go func() {
				c.reads(true, 0)
				close(broken)
			}()
			synctest.Wait()
			_ = c.conn.SetReadDeadline(time.Unix(1, 0))
			<-broken
			_ = c.conn.SetReadDeadline(time.Time{})
		}
		if c.inner.set > 3*requests+2 || c.inner.reads > 2*requests {
			t.Errorf("for %d requests the timer was set %d times, and %d reads were begun; want at most %v and at most %v",
				requests, c.inner.set, c.inner.reads, 3*requests+2, 2*requests)
		}
	})
}

// After a quick handler, the read that net/http interrupts has not started. That needs no timer at all.
func TestLazyConnRefusesAnInterruptedRead(t *testing.T) {
	withLazyConn(t, func(c *lazyCase) {
		const requests = 100
		for range requests {
			_ = c.conn.SetReadDeadline(time.Now().Add(time.Minute))
			c.sends(time.Millisecond)
			c.reads(false, 0)
			_ = c.conn.SetReadDeadline(time.Unix(1, 0))
			c.reads(true, 0)
			_ = c.conn.SetReadDeadline(time.Time{})
		}
		if c.inner.set != 1 || c.inner.reads != requests {
			t.Errorf("for %d requests the timer was set %d times, and %d reads were begun; want 1 and %v",
				requests, c.inner.set, c.inner.reads, requests)
		}
	})
}
