package proc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// The ports of tests lie below those that the system gives to outgoing connections and to listeners on
// port 0. One of those could be taken before a node starts, or while it is down.
const (
	firstPort = 20000
	lastPort  = 29999
)

// FreePorts returns n consecutive free ports on loopback. Until the test ends, no other call returns them,
// not even in another process.
func FreePorts(tb testing.TB, n int) []int {
	tb.Helper()
	var ports []int
	var err error
	const count = lastPort - firstPort + 1
	for i, start := 0, rand.IntN(count); i < count && len(ports) < n; i++ {
		port := firstPort + (start+i)%count
		if port == firstPort {
			ports = nil
		}
		if err = reserve(tb, port); err != nil {
			ports = nil
			continue
		}
		ports = append(ports, port)
	}
	if len(ports) < n {
		tb.Fatalf("no %d consecutive free ports from %d to %d: %v", n, firstPort, lastPort, err)
	}
	return ports
}

// reserve claims a free TCP port for a test. The UDP port with the same number serves as the lock.
func reserve(tb testing.TB, port int) error {
	addr := fmt.Sprintf("127.0.0.1:%d", port)
	lock, err := net.ListenPacket("udp", addr)
	if err != nil {
		return err
	}
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		lock.Close()
		return err
	}
	tb.Cleanup(func() { lock.Close() })
	return ln.Close()
}
