package admission

import (
	"context"
	"runtime"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/internal/cores"
)

const (
	// crowd is the number of goroutines from which requests use the turnstile. Each connection and
	// each HTTP/2 stream has one. With fewer, the run queue is short, and a turn only costs time.
	crowd = 512

	// turnsPerThread is how many requests the turnstile lets into the run queue, for each thread.
	turnsPerThread = 8
)

// Turnstile returns middleware (a Cost) that keeps a flood of cheap requests from delaying raft. Use it for a route
// that thousands of clients may call nonstop.
//
// Without a turnstile, the goroutines of all these requests would wait in Go's run queue. The goroutines of raft and
// the store would then queue behind them after each time slice and each system call. With the turnstile, most of the
// requests wait on a channel instead, and the run queue stays short.
//
// To pass the turnstile, a request takes one of the few slots of a buffered channel, yields to the scheduler once, and
// frees the slot. Only then does its handler run. So the wait is short, and the turnstile needs no deadline and refuses
// no request.
func Turnstile() Cost {
	turns := make(chan struct{}, turnsPerThread*cores.Threads())

	return func(handler Handler) Handler {
		return func(ctx context.Context, c echo.Context) error {
			if runtime.NumGoroutine() >= crowd {
				turns <- struct{}{}
				runtime.Gosched()
				<-turns
			}
			return handler(ctx, c)
		}
	}
}
