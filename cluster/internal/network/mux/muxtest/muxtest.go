// Package muxtest starts ports for tests of what uses them.
package muxtest

import (
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// Network makes connections.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(addr string, timeout time.Duration) (net.Conn, error)
}

// TCP is the network of the operating system.
type TCP struct{}

// Listen listens on addr.
func (TCP) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

// Dial connects to addr.
func (TCP) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	return net.DialTimeout("tcp", addr, timeout)
}

// Start starts a port that accepts all nodes. Its node id is addr. It closes with the test.
func Start(t testing.TB, network Network, addr string) *mux.Mux {
	t.Helper()
	listener, err := network.Listen(addr)
	if err != nil {
		t.Fatal(err)
	}

	w := mux.New(mux.Config{
		Listener:  listener,
		Network:   network,
		Advertise: listener.Addr().String(),
		Self: func() mux.Identity {
			return mux.Identity{ClusterID: "c", NodeID: addr, DiskID: "disk-" + addr}
		},
		Check:  func(identity.Handshake) *identity.Refusal { return nil },
		Logger: hclog.NewNullLogger(),
	})

	t.Cleanup(func() { w.Close() })
	return w
}
