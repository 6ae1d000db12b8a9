package conns

import (
	"context"
	"sync/atomic"
	"time"
)

// Drain tells long requests that the server is shutting down, and counts the requests that the
// shutdown waits for.
type Drain struct {
	// Linger is how long a connection may go on once the shutdown has begun. Set it before the
	// server runs.
	Linger time.Duration

	begun context.Context
	begin context.CancelFunc

	awaited atomic.Int64 // running requests that are not exempt
	exempt  atomic.Int64
}

// NewDrain returns a Drain that has not begun. Connections linger for a second, because a busy
// client sends its next request within that time.
func NewDrain() *Drain {
	d := &Drain{Linger: time.Second}
	d.begun, d.begin = context.WithCancel(context.Background())
	return d
}

// Begin announces the shutdown.
func (d *Drain) Begin() { d.begin() }

// Begun reports whether Begin has been called.
func (d *Drain) Begun() bool { return d.begun.Err() != nil }

// Done returns a channel that Begin closes.
func (d *Drain) Done() <-chan struct{} { return d.begun.Done() }

// OnBegin calls hurry when the shutdown begins, but never after forget has returned, because a
// ResponseWriter must not be used after its handler.
func (d *Drain) OnBegin(hurry func()) (forget func()) {
	hurried := make(chan struct{})
	stop := context.AfterFunc(d.begun, func() {
		hurry()
		close(hurried)
	})
	return func() {
		if !stop() {
			<-hurried
		}
	}
}

// Enter counts a request until Exit.
func (d *Drain) Enter() { d.awaited.Add(1) }

// Exit undoes Enter.
func (d *Drain) Exit() { d.awaited.Add(-1) }

// Exempt is for a request that may itself be waiting for the drain. Await does not wait for it
// until end is called.
func (d *Drain) Exempt() (end func()) {
	d.exempt.Add(1)
	d.Exit()

	return func() {
		d.Enter()
		d.exempt.Add(-1)
	}
}

// HasExempt reports whether an exempt request is running.
func (d *Drain) HasExempt() bool { return d.exempt.Load() > 0 }

// Await waits until the server has closed its connections, or only exempt requests keep it from
// doing so. The other requests count until ctx is done.
func (d *Drain) Await(ctx context.Context, closed <-chan struct{}) {
	for {
		select {
		case <-closed:
			return
		case <-time.After(lingerStep):
		}

		if d.HasExempt() && (d.awaited.Load() == 0 || ctx.Err() != nil) {
			return
		}
	}
}
