package memnet

import (
	"net"
	"sync"
	"time"
)

// conn is one end of a connection.
type conn struct {
	net           *Net
	owner         *Host
	peer          *conn
	in, out       *stream
	local, remote address
	once          sync.Once
}

func (c *conn) Read(p []byte) (int, error) { return c.in.read(p) }

func (c *conn) Write(p []byte) (int, error) {
	if draw := c.owner.stall.Load(); draw != nil {
		c.stall((*draw)(p))
	}
	return c.out.write(p)
}

func (c *conn) stall(s Stall) {
	if s.Length > 0 {
		c.out.stall(s.Length)
	}
	if s.Until != nil {
		c.out.set(func(out *stream) { out.held = s.Until })
	}
	if s.Breaks {
		c.in.fail()
	}
}

// Close delivers the end of the stream after the data in transit. Later writes of the peer fail as soon
// as the links let it know.
func (c *conn) Close() error {
	c.once.Do(func() {
		c.net.forget(c)
		// Reading ends first, or a pending Read could return what the peer sends in reply to the end.
		c.in.set(func(s *stream) { s.readEnd, s.unread = true, true })
		_, delay, _ := c.out.link.state()
		c.out.set(func(s *stream) {
			if !s.writeEnd {
				s.writeEnd = true
				s.push(nil, time.Now().Add(delay))
			}
		})
	})
	return nil
}

// reset closes both ends of the connection at once. Data in transit is lost.
func (c *conn) reset() {
	c.in.fail()
	c.out.fail()
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

func (c *conn) SetDeadline(t time.Time) error {
	c.SetReadDeadline(t)
	return c.SetWriteDeadline(t)
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.in.set(func(s *stream) { s.readBy = t })
	return nil
}

func (c *conn) SetWriteDeadline(t time.Time) error {
	c.out.set(func(s *stream) { s.writeBy = t })
	return nil
}
