package conns

import (
	"context"
	"net"
	"time"
)

// backlogStep is how often AwaitBacklog looks.
const backlogStep = time.Millisecond

// AwaitBacklog waits until the server has accepted all connections that the kernel has queued for the listener l. The
// parameter longest limits the wait. Call AwaitBacklog before closing the listener, because closing it resets the
// queued connections, whose clients may already have sent a request.
func AwaitBacklog(ctx context.Context, l net.Listener, longest time.Duration) {
	waitWhile(ctx, longest, backlogStep, func() bool { return hasBacklog(l) })
}

// waitWhile checks a condition once per step until it is false, for at most longest.
func waitWhile(ctx context.Context, longest, step time.Duration, condition func() bool) {
	ctx, cancel := context.WithTimeout(ctx, longest)
	defer cancel()
	for ctx.Err() == nil && condition() {
		select {
		case <-time.After(step):
		case <-ctx.Done():
		}
	}
}
