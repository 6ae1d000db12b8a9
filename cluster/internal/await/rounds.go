package await

import (
	"context"
	"sync"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
)

// Rounds lets all waiting readers share one answer. A reader joins the next round, not the current one,
// so that its answer is not older than its question. etcd's LinearizableReadLoop does the same. The zero
// value is ready to use.
type Rounds struct {
	mu      sync.Mutex
	next    *round
	running bool
}

type round struct {
	done  chan struct{}
	index uint64
	err   error
}

// Do returns the answer of a round that begins after the call. ask must end by itself, because it does
// not depend on the context of a single reader.
func (r *Rounds) Do(ctx context.Context, ask func() (uint64, error)) (uint64, error) {
	r.mu.Lock()
	if r.next == nil {
		r.next = &round{done: make(chan struct{})}
	}
	joined := r.next
	if !r.running {
		r.running = true
		go r.run(ask)
	}
	r.mu.Unlock()
	select {
	case <-joined.done:
		return joined.index, joined.err
	case <-ctx.Done():
		return 0, failure.ErrNoLeader
	}
}

func (r *Rounds) run(ask func() (uint64, error)) {
	for {
		r.mu.Lock()
		current := r.next
		r.next = nil
		if current == nil {
			r.running = false
			r.mu.Unlock()
			return
		}
		r.mu.Unlock()
		current.index, current.err = ask()
		close(current.done)
	}
}
