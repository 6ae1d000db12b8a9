package await

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// Batcher groups items into batches, and preserves their order. When idle, it sends an item immediately.
// Items that arrive while earlier batches are in flight wait and share the next batch, so batches grow with
// the load.
type Batcher[T any] struct {
	limits Limits
	size   func(T) (count, bytes int)
	flush  func(batch []T, done func())

	queue    chan T
	inFlight atomic.Int32  // batches in flight
	lastSent time.Time     // when the last batch was sent; only run's goroutine uses it
	answered chan struct{} // signaled when a batch is answered
	stopped  chan struct{} // closed when run returns
}

// Limits bound the queue and the batches of a Batcher.
type Limits struct {
	Queued   int // waiting items
	InFlight int // batches in flight
	Count    int // commands, or requests for keys, in one batch
	Bytes    int // size of one batch

	// OnlyFull holds back a batch that is not full for as long as other batches are in flight. Use it when
	// a small batch costs almost as much as a large one, so that a few large batches are cheaper than many
	// small ones.
	OnlyFull bool

	// Gap returns how soon a batch may overlap those in flight. If nodes are far apart, up to
	// pace.MaxOverlap extra batches do so; see pace.Gap. It may be nil.
	Gap func() time.Duration
}

// NewBatcher starts a batcher that runs until ctx ends. Items that are still queued at that point are never
// answered, so callers need their own deadlines.
//
// size returns how much an item counts toward Limits.Count and Limits.Bytes. flush sends a batch, and must
// call done once the batch is answered. The batcher does not start the next batch until flush returns.
func NewBatcher[T any](
	ctx context.Context,
	limits Limits,
	size func(T) (count, bytes int),
	flush func(batch []T, done func()),
) *Batcher[T] {
	b := &Batcher[T]{
		limits:   limits,
		size:     size,
		flush:    flush,
		queue:    make(chan T, limits.Queued),
		answered: make(chan struct{}, 1),
		stopped:  make(chan struct{}),
	}
	go b.run(ctx)
	return b
}

// Add queues an item, and blocks while the queue is full. If Add returns an error, the item was not queued.
// If it returns nil, the item may still never be sent, because a stopped batcher accepts items as long as
// its queue has room.
func (b *Batcher[T]) Add(ctx context.Context, item T) error {
	// The queue nearly always has room. Trying it alone first saves the cost of ctx.Done.
	select {
	case b.queue <- item:
		return nil
	default:
	}

	select {
	case b.queue <- item:
		return nil
	case <-b.stopped:
		return failure.ErrStopped
	case <-ctx.Done():
		return failure.ErrBusy
	}
}

// Queued returns how many items wait for a batch.
func (b *Batcher[T]) Queued() int { return len(b.queue) }

// draft is a batch that has not been sent yet.
type draft[T any] struct {
	items      []T
	count      int  // the sum of the items' counts
	bytes      int  // the sum of their sizes
	mayOverlap bool // the gap has passed, so it need not wait for the batches in flight
	overflow   *T   // an item that has left the queue, but did not fit
}

// run forms and sends one batch after another, until ctx ends.
func (b *Batcher[T]) run(ctx context.Context) {
	defer close(b.stopped)

	var overflow *T
	for {
		mayOverlap, ok := b.awaitSlot(ctx)
		if !ok {
			return
		}
		first, ok := b.awaitFirstItem(ctx, overflow)
		if !ok {
			return
		}

		batch := draft[T]{mayOverlap: mayOverlap}
		b.addTo(&batch, first)
		b.fill(ctx, &batch)
		overflow = batch.overflow

		b.inFlight.Add(1)
		b.lastSent = time.Now()
		b.flush(batch.items, b.freeSlot)
	}
}

// awaitSlot waits until another batch may be sent. Normally that is when fewer than Limits.InFlight batches
// are unanswered. ok is false if ctx ends first.
//
// If the nodes are far apart, answers are slow, and waiting for them would delay the next batch. So awaitSlot may
// also return without an answer, once the interval Limits.Gap has passed since the previous batch was sent.
// mayOverlap is then true, and the next batch may exceed Limits.InFlight.
func (b *Batcher[T]) awaitSlot(ctx context.Context) (mayOverlap, ok bool) {
	for int(b.inFlight.Load()) >= b.limits.InFlight {
		select {
		case <-b.answered:
		case <-b.afterGap():
			return true, true
		case <-ctx.Done():
			return false, false
		}
	}
	return false, true
}

// awaitFirstItem returns the item that begins the next batch: the overflow of the previous
// batch, or else the next one in the queue. ok is false if ctx ends first.
func (b *Batcher[T]) awaitFirstItem(ctx context.Context, overflow *T) (item T, ok bool) {
	if overflow != nil {
		return *overflow, true
	}

	select {
	case item = <-b.queue:
		return item, true
	case <-ctx.Done():
		return item, false
	}
}

// fill moves items from the queue into the batch, and returns when the batch should be sent. That
// is when it is full, or when the queue is empty and shouldHoldBack gives no reason to wait.
func (b *Batcher[T]) fill(ctx context.Context, batch *draft[T]) {
	// If nodes are far apart, a partial batch is only held back until Limits.Gap has passed.
	var gapPassed <-chan time.Time
	if b.limits.OnlyFull && b.inFlight.Load() > 0 {
		gapPassed = b.afterGap()
	}

	for b.drainQueue(batch) && b.shouldHoldBack(batch) {
		select {
		case item := <-b.queue:
			if !b.addTo(batch, item) {
				return
			}
		case <-b.answered:
		case <-gapPassed:
			batch.mayOverlap = true
		case <-ctx.Done():
			return
		}
	}
}

// drainQueue adds the items that are queued now to the batch, and reports whether all did fit.
func (b *Batcher[T]) drainQueue(batch *draft[T]) bool {
	for {
		select {
		case item := <-b.queue:
			if !b.addTo(batch, item) {
				return false
			}
		default:
			return true
		}
	}
}

// shouldHoldBack reports whether the batch should wait for more items. With Limits.OnlyFull, a batch that
// is not full waits while other batches are in flight, because a small batch costs about as much as a large
// one.
func (b *Batcher[T]) shouldHoldBack(batch *draft[T]) bool {
	if !b.limits.OnlyFull || batch.mayOverlap {
		return false
	}
	isFull := batch.count >= b.limits.Count || batch.bytes >= b.limits.Bytes
	return b.inFlight.Load() != 0 && !isFull
}

// addTo adds the item to the batch, and reports whether it fits. If not, the item becomes the
// batch's overflow. The first item always fits, however large it is.
func (b *Batcher[T]) addTo(batch *draft[T], item T) bool {
	count, bytes := b.size(item)
	tooLarge := batch.count+count > b.limits.Count || batch.bytes+bytes > b.limits.Bytes
	if tooLarge && len(batch.items) > 0 {
		batch.overflow = new(item)
		return false
	}

	batch.items = append(batch.items, item)
	batch.count += count
	batch.bytes += bytes
	return true
}

// afterGap returns a channel that fires when the next batch may be sent without waiting for the answers to
// earlier batches. That is when the interval Limits.Gap has passed since the previous batch was sent. If no
// interval is set, or too many batches are in flight already, afterGap returns nil, which never fires.
func (b *Batcher[T]) afterGap() <-chan time.Time {
	if b.limits.Gap == nil || int(b.inFlight.Load()) >= b.limits.InFlight+pace.MaxOverlap {
		return nil
	}

	gap := b.limits.Gap()
	if gap <= 0 {
		return nil
	}
	return time.After(gap - time.Since(b.lastSent))
}

// freeSlot records that a batch is answered, so that another one may be sent.
func (b *Batcher[T]) freeSlot() {
	b.inFlight.Add(-1)
	pace.Wake(b.answered)
}
