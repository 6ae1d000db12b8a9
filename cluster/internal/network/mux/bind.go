package mux

import (
	"errors"
	"net"
)

// This file keeps a node from mistaking a removed member for its replacement. A new node can get the id and the
// address of a removed member, whose process may still run. Raft and the RPC client keep their connections forever,
// and would go on talking to the removed process. For example, n2 is cut off from the leader and removed, but n3
// stays connected to it. A new n2 joins, and later leads. Over its old connections, n3 would forward all writes to
// the removed n2, and count that node's vote.
//
// So each connection that this node dials is bound to the disk id that the peer sent in the handshake. A disk id is
// the random id of a data directory. After each change of the member list, the connection fails unless this node's
// log still lists the peer with that disk id.
//
// A connection that was just opened is treated according to its kind:
//
//   - A raft connection gets that check at once, because raft is safe only if each answer comes from the data
//     directory that this node's own log lists. As a result, a candidate that has missed a member's replacement
//     cannot reach the new member. That does no harm: the candidate lacks committed entries, so it must not win
//     anyway.
//   - An RPC connection only has to pass the handshake, which is less strict: a lagging node accepts a disk id that
//     is not in its log yet. So the node can call its leader while it catches up.
//
// Incoming connections are not bound to a disk id, because a joining node, or a leader that this node does not know
// yet, must keep its connection while the member list changes. So a removed node may stay connected to this node.
// That is safe: nobody relies on the answers that a removed node gets, and the leader refuses its requests
// (identity.Roster.Recheck).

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
