package conns

import (
	"context"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// backlogStep is how often AwaitBacklog looks.
const backlogStep = time.Millisecond

// AwaitBacklog waits until the server has accepted all connections that the kernel holds for l, or for longest.
// Closing l would reset them, and their clients may already have sent a request.
func AwaitBacklog(ctx context.Context, l net.Listener, longest time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for ctx.Err() == nil && hasBacklog(l) {
		time.Sleep(backlogStep)
	}
}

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
