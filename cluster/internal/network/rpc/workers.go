package rpc

import (
	"context"
	"sync"
)

// workers handle the requests of one connection. They are reused, because a new goroutine would
// have to grow its stack, which is an eighth of the leader's work for a request for keys.
//
// Only the connection's reader calls the methods.
type workers struct {
	handle    func(request frame)
	requests  chan frame // unbuffered, so that no request waits for a busy worker
	unstarted int        // how many more workers may start
	running   sync.WaitGroup
}

func newWorkers(limit int, handle func(request frame)) *workers {
	return &workers{handle: handle, requests: make(chan frame), unstarted: limit}
}

// submit passes the request to an idle worker, or else to a new one. At the limit, it waits for a
// worker, and drops the request if ctx ends first.
func (w *workers) submit(ctx context.Context, request frame) {
	select {
	case w.requests <- request:
		return
	default:
	}

	if w.unstarted > 0 {
		w.unstarted--
		w.running.Go(w.work)
	}

	select {
	case w.requests <- request:
	case <-ctx.Done():
	}
}

func (w *workers) work() {
	for request := range w.requests {
		w.handle(request)
	}
}

// close stops the workers, and waits for the requests that they handle.
func (w *workers) close() {
	close(w.requests)
	w.running.Wait()
}
