package mux

import (
	"errors"
	"net"
)

// This file keeps a node from mistaking a removed member for its replacement. A new data directory can get the
// node id and the address of a removed member, whose process may still run. Raft and the RPC client keep their
// connections forever, and would go on talking to the removed process. For example, n2 is cut off from the leader
// and removed, and a new n2 joins and later leads. Then n3 would forward all writes to the removed n2, and count
// its vote.
//
// So each connection that this node dials is bound to the peer's disk id (the id of its data directory) from the
// handshake. After each change of the member list, the connection fails unless this node's log still lists the
// peer with that disk id.
//
// The first check differs for raft and for RPCs:
//
//   - A new raft connection is checked against the log at once. Raft is only safe if each answer comes from the
//     data directory that this node's own log lists. The check blocks no valid election. If a candidate's log lacks
//     a member's disk id, that log lacks committed entries, so the candidate must not win anyway.
//   - A new RPC connection only has to pass the handshake, which is less strict: a lagging node accepts a disk id
//     that is not in its log yet. So the node can call its leader while it catches up.
//
// Incoming connections are not bound to a disk id. A joining node, or a leader that this node does not know yet,
// must keep its connection while the member list changes. That is safe: nobody relies on the answers that this node
// gives to a removed node, and the leader refuses a removed node's requests (identity.Roster.Recheck).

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
