package cluster

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/mux"
)

// Network makes connections. Tests replace it by an in-memory network that can delay and drop
// them. Its methods may be called from any goroutine.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(addr string, timeout time.Duration) (net.Conn, error)
}

// TCP is the real Network. It uses Go's default socket options, which include TCP_NODELAY.
type TCP struct{}

// keepAlive detects a silent peer within 15 s + 3 * 5 s.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}

// Listen returns a TCP listener on addr (host:port).
func (TCP) Listen(addr string) (net.Listener, error) {
	lc := net.ListenConfig{KeepAliveConfig: keepAlive}
	return lc.Listen(context.Background(), "tcp", addr)
}

// Dial connects to addr (host:port). It resolves the host name on each call.
func (TCP) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	d := net.Dialer{Timeout: timeout, KeepAliveConfig: keepAlive}
	return d.Dial("tcp", addr)
}

// Credentials are the certificate of a node with TLS and the roots that it trusts.
type Credentials mux.Credentials

// Identity is the part of what a node sends about itself that all builds know.
//
// Deprecated: no function takes or returns it.
type Identity struct {
	ClusterID, NodeID, DiskID string
	MemberAt, MemberTerm      uint64
	Began, BeganBefore        uint64
}

// RefusedError: one side refused the connection of the other. Retrying only helps after something
// has changed on one of them.
type RefusedError mux.RefusedError

func (e *RefusedError) Error() string { return (*mux.RefusedError)(e).Error() }
func (e *RefusedError) Unwrap() error { return e.Err }

// targetOf returns the target that reaches this member, and no other node at its address.
func targetOf(s raft.Server) string { return mux.At(string(s.ID), string(s.Address)) }

// dialRPC opens an RPC connection to another node. If either side refuses it, the error is a
// *RefusedError.
func dialRPC(w *mux.Mux, target string) (net.Conn, error) {
	conn, _, err := w.Dial(mux.RPC, target, dialTimeout)
	return conn, publicError(err)
}

func publicError(err error) error {
	if refused, ok := err.(*mux.RefusedError); ok {
		return (*RefusedError)(refused)
	}
	return err
}
