// Package attempt lets the drill ask the Go client which attempt of a call was answered.
//
// Package httptrace cannot tell that. It may report several connections for one request, and it
// does not say which of two overlapping attempts got the response.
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
