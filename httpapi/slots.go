package httpapi

import (
	"context"
	"sync"

	"github.com/labstack/echo/v4"
)

// slots limits how many requests of a kind run at the same time. One client can have half of the slots, so
// that its slow requests never keep out all others.
type slots struct {
	all   chan struct{} // one element per taken slot
	share int

	mu sync.Mutex
	of map[limiterKey]*clientSlots // the clients that have a slot or wait for one
}

type clientSlots struct {
	taken    chan struct{}
	requests int
}

func newSlots(n int) *slots {
	return &slots{all: make(chan struct{}, n), share: max(1, n/2), of: map[limiterKey]*clientSlots{}}
}

// takeSlot waits for a slot for the request. If ctx ends first, the error describes the running requests as what,
// such as "batches". release can be called more than once.
func (s *Server) takeSlot(ctx context.Context, c echo.Context, from *slots, what string) (release func(), err error) {
	return from.take(ctx, s.clientKey(c.Request(), guarded(c)), what)
}

func (s *slots) take(ctx context.Context, client limiterKey, what string) (release func(), err error) {
	own := s.enter(client)
	if !occupy(ctx, own.taken) {
		s.leave(client)
		return nil, refusef(kindBusy, "this node is already processing %d %s of this client", s.share, what)
	}
	if !occupy(ctx, s.all) {
		<-own.taken
		s.leave(client)
		return nil, refusef(kindBusy, "this node is already processing %d %s", cap(s.all), what)
	}
	return sync.OnceFunc(func() {
		<-s.all
		<-own.taken
		s.leave(client)
	}), nil
}

// occupy waits for a free slot until ctx ends. It takes one that is free even then, because the node is not busy.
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

func (s *slots) enter(client limiterKey) *clientSlots {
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

func (s *slots) leave(client limiterKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.of[client].requests--; s.of[client].requests == 0 {
		delete(s.of, client)
	}
}
