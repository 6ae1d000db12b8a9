package raftnet

import (
	"net"
	"time"
)

// stallTimeout is how long one read or write of a snapshot may take.
const stallTimeout = time.Minute

// dialedConn fails if the peer stops reading a snapshot. Raft's only deadline is for the whole
// snapshot, and can be hours away. Until then raft would send the member no entries, even at a
// new address.
type dialedConn struct {
	net.Conn
	distant time.Time // the deadline, if it was more than stallTimeout away when it was set
}

func (c *dialedConn) SetDeadline(t time.Time) error {
	c.distant = time.Time{}
	if time.Until(t) > stallTimeout {
		c.distant = t
	}
	return c.Conn.SetDeadline(t)
}

func (c *dialedConn) Write(p []byte) (int, error) {
	if !c.distant.IsZero() {
		if err := c.SetWriteDeadline(time.Now().Add(min(stallTimeout, time.Until(c.distant)))); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(p)
}
