package raftnet

import (
	"errors"
	"net"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
)

// Raft credits an answer to the id that it has dialed, and assumes that an id is one disk for ever. But
// a new disk can get the id and the address of a removed one, which may even still run. So raft only
// talks to the disk that this node's own log gives the id. That makes each occurrence of an id in the
// member lists a server of its own, as raft's proof needs it.
//
// The handshake is not enough. It lets a lagging node accept a disk that it has not heard of, because
// that may be its leader. And raft keeps idle connections for ever, so a connection is checked again
// after each new member list.
//
// Nothing is lost by this. An id enters the list only after its disk was recorded, so a leader knows
// the disks of all members, and a candidate that does not lacks committed entries.

var errOtherDisk = errors.New("this node's log gives the id to another data directory")

// bind returns a connection that fails once the disk at its other end is not the member.
func (t *Transport) bind(conn net.Conn) (net.Conn, error) {
	dialed, ok := conn.(mux.Dialed)
	if !ok {
		return conn, nil
	}

	bound := &boundConn{Dialed: dialed, transport: t}
	if err := bound.check(); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return bound, nil
}

// boundConn is a connection to the disk of a member. One goroutine at a time writes to it.
type boundConn struct {
	mux.Dialed
	transport *Transport
	checkedAt uint64 // Transport.listChanges before the last check that has passed
}

func (c *boundConn) Write(p []byte) (int, error) {
	if c.checkedAt != c.transport.listChanges.Load() {
		if err := c.check(); err != nil {
			return 0, err
		}
	}
	return c.Dialed.Write(p)
}

func (c *boundConn) check() error {
	changes := c.transport.listChanges.Load()
	if e := c.transport.electorate.Load(); e != nil && !e.Lists(c.Node, c.Disk) {
		return errOtherDisk
	}

	c.checkedAt = changes
	return nil
}
