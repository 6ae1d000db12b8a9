package forward

import (
	"context"
	"sync"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
)

const (
	// maxSpaceRPCs limits the RPCs in flight for all key spaces together. With the shared RPCs,
	// it must stay below maxHandlers in package rpc.
	maxSpaceRPCs = 64
	// minSpaceCalls is how many calls a key space may queue even if the queue is full, so that
	// one key space without keys cannot lock out the others.
	minSpaceCalls = 64
)

// spaceQueue holds forwarded calls for their second attempt. At the first attempt the leader had no keys ready, and
// answered "later" so as not to delay the other calls in the RPC. spaceQueue resends these calls in an RPC that
// lets the leader wait for keys.
//
// Each key space gets its own RPCs, so a slow key space delays only its own calls. Calls that arrive while an RPC
// for their key space is in flight share the next RPC.
type spaceQueue[T any] struct {
	maxCount int // limits the sum of the counts in one RPC
	maxBytes int // limits the sum of the bytes in one RPC
	size     func(T) (count, bytes int)
	send     func([]T)     // makes an RPC, and returns once all calls are answered
	slots    chan struct{} // holds one value for each RPC in flight

	mu    sync.Mutex
	count int // the number of waiting calls
	// waiting has the calls by key space. A key space has an entry, which may be empty, exactly
	// as long as a goroutine serves it.
	waiting map[string][]waitingCall[T]
}

// waitingCall is a call in a spaceQueue.
type waitingCall[T any] struct {
	ctx  context.Context // the caller's context
	call T
}

// newSpaceQueue returns a queue that passes batches of calls to send, which makes one RPC. size
// returns what a call adds to a batch, and maxCount and maxBytes limit the sums.
func newSpaceQueue[T any](maxCount, maxBytes int, size func(T) (int, int), send func([]T)) *spaceQueue[T] {
	return &spaceQueue[T]{
		maxCount: maxCount,
		maxBytes: maxBytes,
		size:     size,
		send:     send,
		slots:    make(chan struct{}, maxSpaceRPCs),
		waiting:  map[string][]waitingCall[T]{},
	}
}

// add queues the call, and starts a goroutine for the key space unless one runs. If the queue is
// full, it returns failure.ErrBusy, and the call is never sent.
func (q *spaceQueue[T]) add(ctx context.Context, space string, call T) error {
	q.mu.Lock()
	defer q.mu.Unlock()

	calls, running := q.waiting[space]
	// A full queue still accepts a few calls for each key space. Otherwise a key space that waits
	// for keys could fill the queue and lock out the others.
	if q.count >= propose.MaxQueuedCalls && len(calls) >= minSpaceCalls {
		return failure.ErrBusy
	}

	q.count++
	q.waiting[space] = append(calls, waitingCall[T]{ctx: ctx, call: call})
	if !running {
		go q.run(space)
	}
	return nil
}

// run sends the calls of a key space, one RPC at a time, until none is waiting. Each key space has
// its own goroutine, so one that waits for keys does not delay the others.
func (q *spaceQueue[T]) run(space string) {
	for {
		batch := q.nextBatch(space)
		if batch == nil {
			return
		}

		// All key spaces share a limit on the RPCs in flight.
		q.slots <- struct{}{}
		q.send(batch)
		<-q.slots
	}
}

// nextBatch removes and returns the calls for the next RPC of a key space. If there are none, it
// returns nil, and run must return.
func (q *spaceQueue[T]) nextBatch(space string) []T {
	q.mu.Lock()
	defer q.mu.Unlock()

	calls := q.waiting[space]
	batch, rest := q.cutBatch(calls)
	q.count -= len(calls) - len(rest)

	if batch == nil {
		// Without the entry, the next add starts a new goroutine.
		delete(q.waiting, space)
	} else {
		q.waiting[space] = rest
	}
	return batch
}

// cutBatch splits calls into those that fit into one RPC, and the rest. The first call always
// fits. It drops calls whose callers have given up, because their keys would be lost.
func (q *spaceQueue[T]) cutBatch(calls []waitingCall[T]) (batch []T, rest []waitingCall[T]) {
	var totalCount, totalBytes int
	for i, waiting := range calls {
		if waiting.ctx.Err() != nil {
			continue
		}

		count, bytes := q.size(waiting.call)
		totalCount += count
		totalBytes += bytes
		if len(batch) > 0 && (totalCount > q.maxCount || totalBytes > q.maxBytes) {
			return batch, calls[i:]
		}
		batch = append(batch, waiting.call)
	}
	return batch, nil
}
