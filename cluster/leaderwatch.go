package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
)

// leaderRef refers to the leader as this node knows it.
type leaderRef struct {
	leader   // nil if there is none
	id, addr string
	term     uint64
	ctx      context.Context // ends when the node learns of a change
	cancel   context.CancelFunc
}

// bound returns a context that ends with ctx, or when the leader is no longer the same.
func (r leaderRef) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	attempt := &attemptContext{Context: ctx, leader: r.ctx}
	return attempt, attempt.release
}

// retryPause is the wait between two attempts at the same leader.
const retryPause = 20 * time.Millisecond

// awaitChange returns when the leader has changed, after retryPause, or when ctx ends.
func (r leaderRef) awaitChange(ctx context.Context) {
	timer := time.NewTimer(retryPause)
	defer timer.Stop()
	select {
	case <-r.ctx.Done():
	case <-timer.C:
	case <-ctx.Done():
	}
}

// leaderWatch tracks who leads.
type leaderWatch struct {
	raft     *raft.Raft
	lease    time.Duration
	leaderAt func(id, addr string) leader
	pulse    await.Pulse
	ref      atomic.Pointer[leaderRef]
	looked   atomic.Int64 // when look was last called, in Unix nanoseconds

	last    string        // id of the newest leader, even if there is none now; used by look only
	changes atomic.Uint64 // how often another node became the leader
}

// electionTick is the interval between looks while there is no leader: raft reports new leaders, but
// not new terms.
const electionTick = 50 * time.Millisecond

// start looks once, so that there is always a reference.
func (w *leaderWatch) start(ctx context.Context, r *raft.Raft, lease time.Duration, leaderAt func(id, addr string) leader) {
	w.raft, w.lease, w.leaderAt = r, lease, leaderAt
	w.look(ctx)
}

// run follows raft's observations until ctx ends.
func (w *leaderWatch) run(ctx context.Context) {
	seen := make(chan raft.Observation, 16)
	observer := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	w.raft.RegisterObserver(observer)
	defer w.raft.DeregisterObserver(observer)
	for {
		w.look(ctx)
		wait := w.lease / 3 // only so that seen reveals a pause
		if w.current().id == "" {
			wait = min(wait, electionTick)
		}
		select {
		case <-seen:
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
	}
}

func (w *leaderWatch) look(ctx context.Context) {
	addr, id := w.raft.LeaderWithID()
	term := w.raft.CurrentTerm()
	w.looked.Store(time.Now().UnixNano())
	if now := w.ref.Load(); now == nil || now.id != string(id) || now.addr != string(addr) || now.term != term {
		w.set(ctx, string(id), string(addr), term)
	}
}

// set replaces the reference. Attempts at the previous leader end, and are retried.
func (w *leaderWatch) set(ctx context.Context, id, addr string, term uint64) {
	ref := &leaderRef{id: id, addr: addr, term: term}
	if id != "" {
		ref.leader = w.leaderAt(id, addr)
	}
	ref.ctx, ref.cancel = context.WithCancel(ctx)
	w.count(id)
	if previous := w.ref.Swap(ref); previous != nil {
		previous.cancel()
	}
}

func (w *leaderWatch) count(id string) {
	if id == "" || id == w.last {
		return
	}
	if w.last != "" {
		w.changes.Add(1)
	}
	w.last = id
}

// current returns the leader as known now.
func (w *leaderWatch) current() leaderRef { return *w.ref.Load() }

// seen returns how long ago the node looked. This is at most a third of the lease, unless the
// process was paused.
func (w *leaderWatch) seen() time.Duration { return time.Since(time.Unix(0, w.looked.Load())) }

// attemptContext ends with the context of a request or that of a leader. It joins them only when a caller
// waits for it.
type attemptContext struct {
	context.Context
	leader context.Context

	mu       sync.Mutex
	both     context.Context // nil until Done is called
	end      func()
	released bool
}

func (t *attemptContext) Done() <-chan struct{} {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.both == nil {
		both, cancel := context.WithCancel(t.Context)
		stop := context.AfterFunc(t.leader, cancel)
		t.both, t.end = both, func() {
			stop()
			cancel()
		}
		if t.released {
			t.end()
		}
	}
	return t.both.Done()
}

func (t *attemptContext) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.both != nil:
		return t.both.Err()
	case t.released:
		return context.Canceled
	case t.Context.Err() != nil:
		return t.Context.Err()
	}
	return t.leader.Err()
}

func (t *attemptContext) Value(key any) any {
	t.mu.Lock()
	both := t.both
	t.mu.Unlock()
	if both != nil {
		return both.Value(key) // lets child contexts attach without a goroutine
	}
	return t.Context.Value(key)
}

func (t *attemptContext) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.released = true
	if t.end != nil {
		t.end()
	}
}
