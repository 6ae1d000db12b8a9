// Package ports finds free ports on loopback for tests on the real network.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"syscall"
	"testing"
)

// The ports of tests lie below those that the system gives to outgoing connections and to listeners on
// port 0. One of those could be taken before a node starts, or while it is down.
const (
	firstPort = 20000
	lastPort  = 29999
)

// Free returns n consecutive free ports on loopback. Until the test ends, no other call returns them,
// not even in another process.
func Free(tb testing.TB, n int) []int {
	tb.Helper()
	var ports []int
	var err error
	const count = lastPort - firstPort + 1
	for i, start := 0, rand.IntN(count); i < count && len(ports) < n; i++ {
		port := firstPort + (start+i)%count
		if port == firstPort {
			ports = nil
		}
		if err = claim(tb, port); err != nil {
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

// Reserve returns the address of one free port. Nothing listens there unless the test does.
func Reserve(tb testing.TB) string {
	tb.Helper()
	return address(Free(tb, 1)[0])
}

func address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// claim takes a free TCP port for a test. The UDP port with the same number serves as the lock.
func claim(tb testing.TB, port int) error {
	// A child of another goroutine would keep the listener open until its exec, and the caller could not listen.
	// On some other systems, package net takes this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	addr := address(port)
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
