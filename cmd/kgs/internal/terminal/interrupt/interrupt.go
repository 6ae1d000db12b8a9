// Package interrupt cancels a context when a signal such as Ctrl-C arrives. A command can then clean up, and
// report how far it got.
//
// The package also catches SIGHUP from the very start of the process. SIGHUP tells a node to reload its
// settings, but by default it would kill a node that is still starting. Go initializes a package as soon as
// its imports are initialized. This package has few imports, so it catches the signal long before main runs.
package interrupt

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"syscall"
	"time"
)

var hangups = make(chan os.Signal, 1)

func init() {
	if !signal.Ignored(syscall.SIGHUP) { // for example by nohup, or by a node that restarts
		signal.Notify(hangups, syscall.SIGHUP)
	}
}

// cause is why a context of Catch has ended.
type cause struct{ signal syscall.Signal }

func (c cause) Error() string { return "stopped by a signal (" + c.signal.String() + ")" }

// Is makes the cause match the context's error, because net/http returns it in place of that.
func (c cause) Is(target error) bool { return target == context.Canceled }

// Catch returns a context that ends at SIGINT or SIGTERM, and at SIGHUP if hangup is set. A
// second signal ends the process at once.
func Catch(hangup bool) context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	stops, more := make(chan os.Signal, 1), hangups
	if !hangup {
		more = nil
	}

	signal.Notify(stops, os.Interrupt, syscall.SIGTERM)
	go func() {
		var got os.Signal
		select {
		case got = <-stops:
		case got = <-more:
		}
		signal.Stop(stops)
		if hangup {
			signal.Stop(hangups)
		}
		cancel(cause{got.(syscall.Signal)})
	}()

	return ctx
}

// delivery is how long Reraise waits for its signal. It never comes if the process was started
// to ignore it.
const delivery = time.Second

// Reraise kills the process with the signal that canceled ctx, a context from Catch. If no signal canceled ctx,
// Reraise just returns.
//
// Exiting with an error code would not be enough: after Ctrl-C, a shell aborts its script only if the running
// command died of the signal.
func Reraise(ctx context.Context) {
	c, ok := errors.AsType[cause](context.Cause(ctx))
	if !ok {
		return
	}
	// The first process of a container cannot die of its own signal, and Windows cannot send it.
	if self, err := os.FindProcess(os.Getpid()); err == nil && self.Pid != 1 && self.Signal(c.signal) == nil {
		time.Sleep(delivery)
	}
	os.Exit(128 + int(c.signal))
}
