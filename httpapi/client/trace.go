package client

import (
	"context"
	"net/http/httptrace"
	"sync/atomic"
)

// requestTrace is what the transport has reported about one HTTP request.
type requestTrace struct {
	done <-chan struct{} // of the request's context

	isTraced   atomic.Bool // a transport of the caller may ignore httptrace
	needsConn  atomic.Bool // the request is waiting for a connection
	hasHadConn atomic.Bool // so the node may have received the request
}

type requestTraceKey struct{}

// trace returns the context for one request of the attempt.
func (t *attempt) trace(ctx context.Context) (context.Context, *requestTrace) {
	trace := &requestTrace{done: ctx.Done()}
	ctx = context.WithValue(ctx, requestTraceKey{}, trace)

	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) {
			trace.isTraced.Store(true)
			trace.needsConn.Store(true)
		},
		GotConn: func(info httptrace.GotConnInfo) {
			trace.needsConn.Store(false)
			trace.hasHadConn.Store(true)
			t.conn.Store(&info)
		},
	}), trace
}

// isDialObsolete reports whether the request that has started a dial has ended, or has got another
// connection. net/http gives a dial the values of the request's context, but does not cancel it.
func isDialObsolete(dial context.Context) bool {
	trace, ok := dial.Value(requestTraceKey{}).(*requestTrace)
	if !ok {
		return false
	}

	select {
	case <-trace.done:
		return true
	default:
		return !trace.needsConn.Load()
	}
}
