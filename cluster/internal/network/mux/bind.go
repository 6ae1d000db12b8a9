package mux

import (
	"errors"
	"net"
)

// A new data directory can get the id and the address of a removed one, whose process may still run. Raft and
// the RPC client keep their connections for ever, and would mistake the removed process for the member. So a
// connection that this node has dialed is bound to the disk id in its handshake. After each change of the
// member list, the connection fails unless this node's log still gives the node id to that disk id.
//
// For example, n2 is cut off from the leader and removed, and a new n2 joins and later leads. Without the
// binding, n3 would forward all writes to the removed n2, and count its vote.
//
// The handshake alone decides about a new RPC connection. It lets a lagging node accept a disk id that it
// has not heard of, so that the node can call its leader while it catches up. Raft's proof needs more: an
// answer counts only from the disk in this node's own log. So a new raft connection is checked at once.
// That costs no election, because a candidate that lacks the disk id of a member lacks committed entries.
//
// Accepted connections are not bound. A node that joins, or a leader that this node does not know yet, must
// keep its connection while the member list changes. Nobody counts on the answers that this node gives to
// a removed one, and the leader refuses its requests (identity.Roster.Recheck).

var errOtherDirectory = errors.New("this node's log gives the id to another data directory")

// Rebind has all dialed connections checked again before their next write. Call it when the log has another
// member list, and before raft uses that list.
func (m *Mux) Rebind() { m.listChanges.Add(1) }

// boundConn is a connection that fails once its peer is no longer the member with its id. One goroutine at
// a time writes to it.
type boundConn struct {
	net.Conn
	mux       *Mux
	node      string
	disk      string
	checkedAt uint64 // Mux.listChanges before the last check that has passed
}

func (c *boundConn) Write(p []byte) (int, error) {
	if c.checkedAt != c.mux.listChanges.Load() {
		if err := c.check(); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(p)
}

func (c *boundConn) check() error {
	changes := c.mux.listChanges.Load()
	if lists := c.mux.cfg.Lists; lists != nil && !lists(c.node, c.disk) {
		return errOtherDirectory
	}

	c.checkedAt = changes
	return nil
}
