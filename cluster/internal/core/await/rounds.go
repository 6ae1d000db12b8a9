package await

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// Rounds lets all waiting readers share one answer. A reader joins the next round, not the
// current one, so that its answer is not older than its question. etcd's LinearizableReadLoop
// does the same. The zero value is ready to use.
type Rounds struct {
	// Gap lets rounds overlap if nodes are far apart; see pace.Gap. It may be nil.
	Gap func() time.Duration

	overlapping atomic.Int32

	mu      sync.Mutex
	next    *round
	running bool
}

type round struct {
	done  chan struct{}
	index uint64
	err   error
}

// Do returns the answer of a round that begins after the call. ask needs its own timeout,
// because it serves many readers.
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
		r.begin(current, ask)
	}
}

// begin runs a round, and returns when the next one may start.
func (r *Rounds) begin(current *round, ask func() (uint64, error)) {
	var gap time.Duration
	if r.overlapping.Add(1) <= pace.MaxOverlap && r.Gap != nil {
		gap = r.Gap()
	}

	finish := func() {
		current.index, current.err = ask()
		r.overlapping.Add(-1)
		close(current.done)
	}
	if gap == 0 {
		finish()
		return
	}

	go finish()
	select {
	case <-current.done:
	case <-time.After(gap):
	}
}
