package rpc

import (
	"context"
	"sync"
)

// keptWorkers is how many workers outlast a burst of requests.
const keptWorkers = 8

// workers is a pool of goroutines that handle the requests of one connection. The goroutines are reused, because
// each new goroutine would have to grow its stack. When a leader serves a request for keys, growing the stack would
// be an eighth of the work.
//
// Only the goroutine that reads the connection calls the methods.
type workers struct {
	handle   func(request frame)
	requests chan frame    // unbuffered, so that no request waits for a busy worker
	slots    chan struct{} // has a value for each worker
	running  sync.WaitGroup
}

func newWorkers(limit int, handle func(request frame)) *workers {
	return &workers{handle: handle, requests: make(chan frame), slots: make(chan struct{}, limit)}
}

// submit passes the request to an idle worker, or else to a new one. At the limit, it waits for a
// worker, and drops the request if ctx ends first.
func (w *workers) submit(ctx context.Context, request frame) {
	select {
	case w.requests <- request:
		return
	default:
	}

	select {
	case w.requests <- request:
	case w.slots <- struct{}{}:
		w.running.Add(1)
		go w.work(request)
	case <-ctx.Done():
	}
}

// work handles a request, and then waits for further ones, unless there are enough other workers.
func (w *workers) work(first frame) {
	defer w.running.Done()
	defer func() { <-w.slots }()

	w.handle(first)
	if len(w.slots) > keptWorkers {
		return
	}

	for request := range w.requests {
		w.handle(request)
	}
}

// close stops the workers, and waits for the requests that they handle.
func (w *workers) close() {
	close(w.requests)
	w.running.Wait()
}
