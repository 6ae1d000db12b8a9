// Package attempt lets the command line observe the Go client's attempts at a call. A command can then tell
// its user why a call is still waiting, and `kgs cluster drill` can tell which attempt got the answer.
//
// Package httptrace is not enough for this. It may report several connections for one request, and it does
// not say which of two overlapping attempts got the response.
package attempt

import "context"

type key struct{}

// Watch returns a context for one call. After the call has succeeded, *answered is the number of
// the attempt that got the response, from 1.
func Watch(ctx context.Context) (watched context.Context, answered *int) {
	answered = new(int)
	return context.WithValue(ctx, key{}, answered), answered
}

// Answered reports the number of the successful attempt. The client must call it on its caller's
// goroutine.
func Answered(ctx context.Context, number int) {
	if answered, ok := ctx.Value(key{}).(*int); ok {
		*answered = number
	}
}

// An Observer learns when calls wait for an answer. Its methods must be safe for concurrent use.
type Observer interface {
	// Waiting is called when a call begins to wait, and with the cause whenever all of its attempts
	// have failed.
	Waiting(cause error)
	// Done is called when a call has got an answer, or has given up.
	Done()
}

type observerKey struct{}

// Observe returns a context whose calls report to o.
func Observe(ctx context.Context, o Observer) context.Context {
	return context.WithValue(ctx, observerKey{}, o)
}

// Waiting tells the Observer of ctx, if it has one, that a call waits. cause may be nil.
func Waiting(ctx context.Context, cause error) {
	if o, ok := ctx.Value(observerKey{}).(Observer); ok {
		o.Waiting(cause)
	}
}

// Done tells the Observer of ctx, if it has one, that a call waits no longer.
func Done(ctx context.Context) {
	if o, ok := ctx.Value(observerKey{}).(Observer); ok {
		o.Done()
	}
}

type ownAdviceKey struct{}

// WithOwnAdvice returns a context for calls whose errors must not name options of the client, because
// the command names its flags instead.
func WithOwnAdvice(ctx context.Context) context.Context {
	return context.WithValue(ctx, ownAdviceKey{}, true)
}

// HasOwnAdvice reports whether ctx comes from WithOwnAdvice.
func HasOwnAdvice(ctx context.Context) bool { return ctx.Value(ownAdviceKey{}) != nil }
