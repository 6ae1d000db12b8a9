package conns

import (
	"context"
	"time"
)

// Drain tells long requests that the server is shutting down.
type Drain struct {
	// Linger is how long a connection may go on once the shutdown has begun. Set it before the
	// server runs.
	Linger time.Duration

	begun context.Context
	begin context.CancelFunc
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
