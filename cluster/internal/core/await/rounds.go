package await

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// Rounds lets concurrent readers share one request for a read index, the log index that a linearizable read
// must wait for. Each request is called a round. A reader that arrives during a round waits for the next one,
// because the current round's index could miss a write that finished just before the reader arrived. etcd's
// LinearizableReadLoop works the same way. The zero value is ready to use.
type Rounds struct {
	// Gap lets rounds overlap if nodes are far apart; see pace.Gap. It may be nil.
	Gap func() time.Duration

	inFlight atomic.Int32 // rounds that have begun and have no answer yet

	mu      sync.Mutex
	next    *round // the round that new readers join; nil if none waits
	running bool   // whether a goroutine is in run
}

// round is one call of ask, whose answer all its readers get.
type round struct {
	done  chan struct{} // closed once index and err are set
	index uint64
	err   error
}

// Do returns a read index, the log index that a linearizable read must wait for. The ask function fetches such an
// index. Do only returns an index whose fetch began after Do was called. If ctx ends first, Do returns
// failure.ErrNoLeader.
//
// Concurrent callers share one fetch, which may run the ask function of any caller. So all callers must pass
// equivalent functions. For the same reason, the function must have its own timeout instead of using one caller's
// context.
func (r *Rounds) Do(ctx context.Context, ask func() (uint64, error)) (uint64, error) {
	joined := r.join(ask)
	select {
	case <-joined.done:
		return joined.index, joined.err
	case <-ctx.Done():
		return 0, failure.ErrNoLeader
	}
}

// join returns the next round, and makes sure that a goroutine will run it.
func (r *Rounds) join(ask func() (uint64, error)) *round {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.next == nil {
		r.next = &round{done: make(chan struct{})}
	}
	if !r.running {
		r.running = true
		go r.run(ask)
	}
	return r.next
}

// run begins one round after another, until no reader waits.
func (r *Rounds) run(ask func() (uint64, error)) {
	for {
		current := r.takeNext()
		if current == nil {
			return
		}
		r.begin(current, ask)
	}
}

// takeNext returns the next round, and closes it to further readers. If no reader waits, it returns
// nil, and run must return.
func (r *Rounds) takeNext() *round {
	r.mu.Lock()
	defer r.mu.Unlock()

	next := r.next
	r.next = nil
	if next == nil {
		r.running = false
	}
	return next
}

// begin runs a round, and returns when the next one may start. That is usually after the answer. If
// nodes are far apart, it is after Gap at the latest, unless too many rounds overlap already.
func (r *Rounds) begin(current *round, ask func() (uint64, error)) {
	// With a gap of 0, the next round waits for the answer to this one.
	var gap time.Duration
	inFlight := r.inFlight.Add(1)
	if inFlight <= pace.MaxOverlap && r.Gap != nil {
		gap = r.Gap()
	}

	finish := func() {
		current.index, current.err = ask()
		r.inFlight.Add(-1)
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
