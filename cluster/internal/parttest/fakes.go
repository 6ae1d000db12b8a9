package parttest

import (
	"context"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
)

// Leadership is a leadership.State that the test sets. The zero value does not lead.
type Leadership struct {
	Term   atomic.Uint64 // the term in which the node serves, or 0
	paused atomic.Bool
}

// LeaderIn returns a Leadership that serves in the term.
func LeaderIn(term uint64) *Leadership {
	l := &Leadership{}
	l.Term.Store(term)
	return l
}

// Leading implements leadership.State.
func (l *Leadership) Leading() (uint64, error) {
	if term := l.Term.Load(); term != 0 {
		return term, nil
	}
	return 0, failure.ErrNotLeader
}

// Serves implements leadership.State.
func (l *Leadership) Serves() bool { return l.Term.Load() != 0 }

// ServesIn implements leadership.State.
func (l *Leadership) ServesIn(term uint64) bool { return l.Term.Load() == term }

// IsElected implements leadership.State.
func (l *Leadership) IsElected(term uint64) bool { return l.ServesIn(term) }

// Paused implements leadership.State.
func (l *Leadership) Paused() bool { return l.paused.Load() }

// Unpause implements leadership.State.
func (l *Leadership) Unpause() { l.paused.Store(false) }

// Pause pauses the leader.
func (l *Leadership) Pause() { l.paused.Store(true) }

// Reads is a reads.Waiter that never waits.
type Reads struct{ Err error }

// CatchUp returns r.Err.
func (r *Reads) CatchUp(context.Context) error { return r.Err }

// AwaitFormed returns r.Err.
func (r *Reads) AwaitFormed(context.Context) error { return r.Err }
