//go:build unix

package conns

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

func hasBacklog(l net.Listener) (has bool) {
	socket, ok := l.(syscall.Conn)
	if !ok {
		return false
	}

	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}

	_ = raw.Control(func(fd uintptr) { // fails only if l is closed
		poll := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		_, err := unix.Poll(poll, 0)
		has = err == unix.EINTR || poll[0].Revents&unix.POLLIN != 0
	})
	return has
}
