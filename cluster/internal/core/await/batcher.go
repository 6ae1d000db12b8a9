package await

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// Batcher combines the items that arrive while earlier batches are in flight. When idle, it
// sends an item immediately, and under load the batches grow by themselves.
type Batcher[T any] struct {
	queue    chan T
	inFlight atomic.Int32 // batches in flight
	sent     time.Time    // when the last batch was sent
	limits   Limits
	size     func(T) (count, bytes int)
	flush    func(batch []T, done func())
	stopped  chan struct{}
	ended    chan struct{} // cap 1; signaled when a batch is answered
}

// Limits bound the queue and the batches of a Batcher.
type Limits struct {
	Queued   int // waiting items
	InFlight int // batches in flight
	Count    int // commands, or requests for keys, in one batch
	Bytes    int // size of one batch
	// OnlyFull holds back a partial batch while others are in flight. Otherwise many small
	// batches take the place of a few large ones, although the cost of a batch hardly depends
	// on its size.
	OnlyFull bool
	// Gap returns how soon a batch may overlap those in flight. If nodes are far apart, up to
	// pace.MaxOverlap extra batches do so; see pace.Gap. It may be nil.
	Gap func() time.Duration
}

// NewBatcher starts a batcher that ends with ctx. Items that are still queued then are not
// answered, so their callers need deadlines. flush must call its second argument once the batch
// is answered.
func NewBatcher[T any](ctx context.Context, limits Limits, size func(T) (int, int), flush func([]T, func())) *Batcher[T] {
	b := &Batcher[T]{
		queue:   make(chan T, limits.Queued),
		limits:  limits,
		size:    size,
		flush:   flush,
		stopped: make(chan struct{}),
		ended:   make(chan struct{}, 1),
	}
	go b.run(ctx)
	return b
}

// Add queues an item. After an error, the item has had no effect.
func (b *Batcher[T]) Add(ctx context.Context, item T) error {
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

func (b *Batcher[T]) run(ctx context.Context) {
	defer close(b.stopped)

	var carried *T // taken from the queue, but did not fit into the last batch
	for {
		overlaps := false
		for !overlaps && int(b.inFlight.Load()) >= b.limits.InFlight {
			select {
			case <-b.ended:
			case <-b.gapEnd():
				overlaps = true
			case <-ctx.Done():
				return
			}
		}

		batch, count, bytes := []T(nil), 0, 0
		take := func(item T) bool {
			c, size := b.size(item)
			if len(batch) > 0 && (count+c > b.limits.Count || bytes+size > b.limits.Bytes) {
				carried = &item
				return false
			}
			batch = append(batch, item)
			count = count + c
			bytes = bytes + size
			return true
		}
		if carried != nil {
			item := *carried
			carried = nil
			take(item)
		} else {
			select {
			case item := <-b.queue:
				take(item)
			case <-ctx.Done():
				return
			}
		}

		var gapEnd <-chan time.Time
		if b.limits.OnlyFull && b.inFlight.Load() > 0 {
			gapEnd = b.gapEnd()
		}

		for more := true; more; {
			select {
			case item := <-b.queue:
				more = take(item)
				continue
			default:
			}

			if !b.limits.OnlyFull ||
				overlaps ||
				b.inFlight.Load() == 0 ||
				count >= b.limits.Count ||
				bytes >= b.limits.Bytes {
				break
			}

			select {
			case item := <-b.queue:
				more = take(item)
			case <-b.ended:
			case <-gapEnd:
				overlaps = true
			case <-ctx.Done():
				more = false
			}
		}

		b.inFlight.Add(1)
		b.sent = time.Now()
		b.flush(batch, b.end)
	}
}

// gapEnd fires when the next batch may overlap those in flight. It is nil if the batch must
// wait for an answer.
func (b *Batcher[T]) gapEnd() <-chan time.Time {
	if b.limits.Gap != nil && int(b.inFlight.Load()) < b.limits.InFlight+pace.MaxOverlap {
		if gap := b.limits.Gap(); gap > 0 {
			return time.After(gap - time.Since(b.sent))
		}
	}
	return nil
}

// end frees the slot of an answered batch.
func (b *Batcher[T]) end() {
	b.inFlight.Add(-1)
	pace.Wake(b.ended)
}
