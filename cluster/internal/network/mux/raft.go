package mux

import (
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// raftLayer is the raft.StreamLayer of a Mux.
type raftLayer struct {
	mux    *Mux
	once   sync.Once
	closed chan struct{}
}

// Accept waits for the next raft connection. After Close it returns net.ErrClosed.
func (l *raftLayer) Accept() (net.Conn, error) {
	select {
	case a := <-l.mux.queues[Raft]:
		return a.conn, nil
	case <-l.closed:
	case <-l.mux.closed:
	}
	return nil, net.ErrClosed
}

// Dial opens a raft connection to another node.
func (l *raftLayer) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, _, err := l.mux.Dial(Raft, string(addr), timeout)
	return conn, err
}

// Addr returns the advertised address.
func (l *raftLayer) Addr() net.Addr { return address(l.mux.cfg.Advertise) }

// Close closes raft's connections. Raft's transport does not close those that it accepted, and
// leaves a goroutine blocked on each.
func (l *raftLayer) Close() error {
	l.once.Do(func() {
		l.mux.mu.Lock()
		close(l.closed)
		l.mux.mu.Unlock()
		l.mux.DropRaft()
	})
	return nil
}

// DropRaft closes the connections that raft has now.
func (m *Mux) DropRaft() {
	var conns []*trackedConn
	m.mu.Lock()
	for conn := range m.conns {
		if conn.raft {
			conns = append(conns, conn)
		}
	}
	m.mu.Unlock()
	for _, conn := range conns {
		conn.Close()
	}
}

// adopt registers conn to be closed by Close. It returns false if the layer is already closed.
func (l *raftLayer) adopt(conn *trackedConn) bool {
	l.mux.mu.Lock()
	defer l.mux.mu.Unlock()
	select {
	case <-l.closed:
		return false
	default:
		conn.raft = true
		return true
	}
}

// address is an advertised address, which may contain a host name.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }
