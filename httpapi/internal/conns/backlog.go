package conns

import (
	"context"
	"net"
	"time"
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
