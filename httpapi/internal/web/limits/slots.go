package limits

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// Slots limits how many requests of a kind run at the same time. One client can have half of
// the slots, so that its slow requests never keep out all others.
type Slots struct {
	all   chan struct{} // one element per taken slot
	share int           // of one client
	what  string

	mu sync.Mutex
	of map[Client]*clientSlots // the clients that have a slot or wait for one
}

type clientSlots struct {
	taken    chan struct{}
	requests int
}

// NewSlots returns n slots. what names their requests in errors, such as "batches".
func NewSlots(n int, what string) *Slots {
	return &Slots{what: what, all: make(chan struct{}, n), share: max(1, n/2), of: map[Client]*clientSlots{}}
}

// Take waits for a slot. If ctx ends first, it returns a problem of the kind Busy. release can
// be called more than once.
func (s *Slots) Take(ctx context.Context, client Client) (release func(), err error) {
	own := s.enter(client)
	if !occupy(ctx, own.taken) {
		s.leave(client)
		return nil, problem.Busy.Errorf("this node is already processing %d %s of this client", s.share, s.what)
	}

	if !occupy(ctx, s.all) {
		<-own.taken
		s.leave(client)
		return nil, problem.Busy.Errorf("this node is already processing %d %s", cap(s.all), s.what)
	}

	return sync.OnceFunc(func() {
		<-s.all
		<-own.taken
		s.leave(client)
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

func (s *Slots) enter(client Client) *clientSlots {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.of[client]
	if own == nil {
		own = &clientSlots{taken: make(chan struct{}, s.share)}
		s.of[client] = own
	}
	own.requests++
	return own
}

func (s *Slots) leave(client Client) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.of[client].requests--
	if s.of[client].requests == 0 {
		delete(s.of, client)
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
