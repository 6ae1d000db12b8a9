// Package ports finds addresses for tests on the real network.
package ports

import (
	"net"
	"testing"
)

// Reserve returns a loopback address where nothing listens. The test may listen there. Until it ends, the system
// gives the port to nobody who asks for any free one.
func Reserve(tb testing.TB) string {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		tb.Fatal(err)
	}
	defer listener.Close()
	addr := listener.Addr().String()
	// An accepted connection keeps the port in use, but is no obstacle to a new listener.
	dialed, err := net.Dial("tcp", addr)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { dialed.Close() })
	accepted, err := listener.Accept()
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { accepted.Close() })
	return addr
}
