package raftnet

import (
	"net"
	"time"
)

// stallTimeout is how long one read or write of a snapshot may take.
const stallTimeout = time.Minute

// dialedConn is an outgoing connection on which sending a snapshot fails once the peer has read nothing for
// stallTimeout. Raft sets only one deadline for the whole snapshot, which can be hours away. Without the
// shorter limit, raft would stay stuck on a dead connection for that long, and would send the peer no
// entries, even if the peer came back at a new address.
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
