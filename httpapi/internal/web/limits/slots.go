package limits

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// The queue of a kind holds the requests that have a slot or wait for one. It is long, because a
// waiting request costs no CPU time, while a refused one soon comes back.
// A request weighs 1, or more if its body waits in memory.
const (
	maxQueue       = 4096     // total weight
	bytesPerWeight = 32 << 10 // so the bodies in a full queue take 128 MiB
)

// Slots limits how many requests of a kind run at the same time. The others wait in a queue. One
// client can have half of the slots and half of the queue, so that it never keeps out all others.
type Slots struct {
	all     chan struct{} // one element per taken slot
	share   int           // of one client
	what    string
	refused atomic.Uint64

	mu       sync.Mutex
	requests int                     // that have a slot or wait for one
	weight   int                     // of these requests
	of       map[Client]*clientSlots // the clients of these requests
}

type clientSlots struct {
	taken    chan struct{}
	requests int
	weight   int
}

// NewSlots returns n slots. what names their requests in errors, such as "batches".
func NewSlots(n int, what string) *Slots {
	return &Slots{what: what, all: make(chan struct{}, n), share: max(1, n/2), of: map[Client]*clientSlots{}}
}

// Take waits for a slot. If the queue is full or ctx ends first, it returns a problem of the kind
// Busy. release can be called more than once.
func (s *Slots) Take(ctx context.Context, client Client) (release func(), err error) {
	return s.take(ctx, client, 1, maxQueue)
}

// TakeBulky is Take for a request that keeps size bytes in memory while it waits. Fewer of those fit
// into the queue.
func (s *Slots) TakeBulky(ctx context.Context, client Client, size int64) (release func(), err error) {
	weight := max(1, (size+bytesPerWeight-1)/bytesPerWeight)
	return s.take(ctx, client, int(weight), maxQueue)
}

// Retake is Take for a request that has had a slot, and must finish its work. It joins any queue.
func (s *Slots) Retake(ctx context.Context, client Client) (release func(), err error) {
	return s.take(ctx, client, 1, math.MaxInt)
}

// take waits for one of the client's share, and then for a slot. So only that share of its requests
// can be ahead of another client's.
func (s *Slots) take(ctx context.Context, client Client, weight, queue int) (release func(), err error) {
	own, isFull := s.enter(client, weight, queue)
	if isFull {
		s.refuse(ctx, client, weight)
		return nil, problem.Busy.Errorf("too many %s are waiting at this node", s.what)
	}

	if !occupy(ctx, own.taken) {
		s.refuse(ctx, client, weight)
		return nil, problem.Busy.Errorf("this node is already processing %d %s of this client", s.share, s.what)
	}

	if !occupy(ctx, s.all) {
		<-own.taken
		s.refuse(ctx, client, weight)
		return nil, problem.Busy.Errorf("this node is already processing %d %s", cap(s.all), s.what)
	}

	return sync.OnceFunc(func() {
		<-s.all
		<-own.taken
		s.leave(client, weight)
	}), nil
}

// occupy waits for a free slot until ctx ends. It takes one that is free even then, because the
// node is not busy.
func occupy(ctx context.Context, taken chan<- struct{}) bool {
	select {
	case taken <- struct{}{}:
		return true
	default:
	}
	select {
	case taken <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// enter adds a request to the queue, even if that is full. There is always room for as many
// requests of a client as it may have slots.
func (s *Slots) enter(client Client, weight, queue int) (own *clientSlots, isFull bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	own = s.of[client]
	if own == nil {
		own = &clientSlots{taken: make(chan struct{}, s.share)}
		s.of[client] = own
	}

	own.requests++
	own.weight += weight
	s.requests++
	s.weight += weight
	return own, own.requests > s.share && (own.weight > queue/2 || s.weight > queue)
}

// refuse removes a request from the queue. It counts a refusal unless the caller has left.
func (s *Slots) refuse(ctx context.Context, client Client, weight int) {
	s.leave(client, weight)
	if !errors.Is(ctx.Err(), context.Canceled) {
		s.refused.Add(1)
	}
}

func (s *Slots) leave(client Client, weight int) {
	s.mu.Lock()
	defer s.mu.Unlock()

	own := s.of[client]
	own.requests--
	own.weight -= weight
	s.requests--
	s.weight -= weight
	if own.requests == 0 {
		delete(s.of, client)
	}
}

// Load describes the use of slots.
type Load struct {
	Limit   int
	Used    int
	Waiting int
	Refused uint64 // since the start
}

// Load returns the current load.
func (s *Slots) Load() Load {
	s.mu.Lock()
	defer s.mu.Unlock()

	used := len(s.all)
	return Load{
		Limit:   cap(s.all),
		Used:    used,
		Waiting: s.requests - used,
		Refused: s.refused.Load(),
	}
}

// Budget tracks an amount, such as bytes in memory, against a limit. It refuses nothing itself.
type Budget struct {
	limit int64
	used  atomic.Int64
}

// NewBudget returns an unused budget.
func NewBudget(limit int64) *Budget { return &Budget{limit: limit} }

// Add uses n more, or gives some back if n is negative. It reports whether the total is within
// the limit.
func (b *Budget) Add(n int64) bool { return b.used.Add(n) <= b.limit }
