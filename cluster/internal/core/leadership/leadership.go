// Package leadership decides when this node serves as the leader, and starts and stops the
// leader's work. It owns the term in which the node serves, and the pause. It writes nothing to
// the log but barriers.
//
// Winning the election is not enough. Raft reports a new leader before that node has applied
// the entries of earlier terms, so it might answer from an old state. The node serves only
// after a barrier in its own term. It stops serving, and closes its key buffers, before
// anything else happens at the end of the term.
package leadership

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
)

// State tells other parts whether this node leads. [Leadership] implements it.
type State interface {
	Leading() (term uint64, err error)
	Serves() bool
	ServesIn(term uint64) bool
	IsElected(term uint64) bool
	Paused() bool
	Unpause()
}

// Leadership knows whether this node serves as the leader. It is safe for concurrent use.
type Leadership struct {
	ctx     context.Context // ends when the node closes
	raft    *raft.Raft
	futures *await.Futures
	log     hclog.Logger
	fail    func(error)
	losses  *losses

	notify       chan bool            // raft reports that it won or lost leadership
	restart      chan uint64          // see Restart
	termContexts chan context.Context // see Await

	servingTerm atomic.Uint64 // the term in which this node serves, or 0
	resigned    atomic.Uint64 // the last term in which Resign was called
	paused      atomic.Bool
	last        atomic.Pointer[servedTerm]
	retired     atomic.Pointer[servedTerm] // the last term for which Work.Deposed is done
}

// servedTerm is a term in which this node has begun to serve.
type servedTerm struct {
	number uint64
	ended  <-chan struct{}
}

// New returns the leadership of a node that closes with ctx. It calls fail if the node cannot
// continue.
func New(ctx context.Context, futures *await.Futures, log hclog.Logger, fail func(error)) *Leadership {
	return &Leadership{
		ctx:          ctx,
		futures:      futures,
		log:          log,
		fail:         fail,
		losses:       newLosses(log),
		notify:       make(chan bool, 16),
		restart:      make(chan uint64),
		termContexts: make(chan context.Context),
	}
}

// Observe makes a raft with this configuration report when it wins or loses leadership, and why.
func (l *Leadership) Observe(c *raft.Config) {
	c.NotifyCh = l.notify
	c.Logger = raftLogger{c.Logger, l.losses}
}

// Attach sets the raft that was started with the configuration from Observe. Call it before Run.
func (l *Leadership) Attach(r *raft.Raft) { l.raft = r }

// Leading returns the term in which this node serves as the leader, or failure.ErrNotLeader.
func (l *Leadership) Leading() (term uint64, err error) {
	if term = l.servingTerm.Load(); term == 0 {
		return 0, failure.ErrNotLeader
	}
	return term, nil
}

// Serves reports whether this node serves as the leader.
func (l *Leadership) Serves() bool { return l.servingTerm.Load() != 0 }

// ServesIn reports whether this node serves as the leader in the term. If so, it knows all
// committed entries.
func (l *Leadership) ServesIn(term uint64) bool { return l.servingTerm.Load() == term }

// IsElected reports whether raft leads in the term. Raft knows of a change before Serves does.
func (l *Leadership) IsElected(term uint64) bool {
	return l.raft.State() == raft.Leader && l.raft.CurrentTerm() == term
}

// Pause stops new keys and new entries, for a transfer or a restore. It reports false if
// another caller has paused the leader. The pause ends with Unpause, or when the leader next
// begins to serve.
func (l *Leadership) Pause() bool { return l.paused.CompareAndSwap(false, true) }

// Unpause ends the pause.
func (l *Leadership) Unpause() { l.paused.Store(false) }

// Paused reports whether the leader is paused.
func (l *Leadership) Paused() bool { return l.paused.Load() }

// Restart makes the leader stop its work and begin again in the same term, as after an
// election. In another term it does nothing.
func (l *Leadership) Restart(term uint64) {
	select {
	case l.restart <- term:
	case <-l.ctx.Done():
	}
}

// Resign stops serving without waiting for raft, which may hang. The node appends no further
// barrier in the term: with the longest log, it might have to win the next election.
func (l *Leadership) Resign(term uint64, why *Reason) {
	l.log.Error("this leader cannot serve, and resigns", "term", term, "reason", why.detail)
	l.resigned.Store(term)
	l.losses.pending.Store(why)
	l.Restart(term)
}

// HasResigned reports whether Resign was called for the term.
func (l *Leadership) HasResigned(term uint64) bool { return l.resigned.Load() == term }

// Await waits until this node serves. It returns a context that ends with the term, or at a
// Restart.
func (l *Leadership) Await(ctx context.Context) (context.Context, error) {
	select {
	case term := <-l.termContexts:
		return term, nil
	case <-l.ctx.Done():
		return nil, failure.ErrStopped
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AwaitEnd waits until this node has noticed that raft no longer leads in the term. Until then,
// it would still report that it leads.
func (l *Leadership) AwaitEnd(term uint64) {
	if last := l.last.Load(); last != nil && last.number == term {
		<-last.ended // also when the node closes
	}
}

// AwaitRetired waits until Work.Deposed is done with the last term that this node has served,
// or ctx ends.
func (l *Leadership) AwaitRetired(ctx context.Context) {
	for last := l.last.Load(); l.retired.Load() != last && ctx.Err() == nil; {
		await.Sleep(ctx, 10*time.Millisecond)
	}
}

// StuckAfter is how long raft may refuse entries after a failed transfer. A transfer ends within
// raft's timeout and two elections. But raft's flag "transfer in progress" can stay set after the
// transfer and even after the term. Then only a restart clears it (hashicorp/raft#696).
const StuckAfter = 15 * time.Second

// ErrStuck means that raft has refused entries for StuckAfter, so the node cannot continue.
var ErrStuck = errors.New("raft is stuck in a leadership transfer that has ended; the node must be restarted")

// AwaitCommit makes sure that raft accepts entries again after a failed transfer, and returns
// nil once one is committed. If raft is stuck, it stops the node with ErrStuck. The barrier of
// a new term does the same.
func (l *Leadership) AwaitCommit(ctx context.Context) error {
	deadline := time.Now().Add(StuckAfter)
	ctx, cancel := context.WithTimeout(ctx, StuckAfter+barrierTimeout)
	defer cancel()

	for ctx.Err() == nil && time.Now().Before(deadline) {
		if err := l.barrier(ctx, time.Second); !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return err
		}
		await.Sleep(ctx, 100*time.Millisecond)
	}

	if l.ctx.Err() == nil {
		l.fail(ErrStuck)
	}
	return ErrStuck
}

// barrier returns when this node has applied everything that is in its log now, or ctx ends.
// timeout only limits the wait for space in raft's queue.
func (l *Leadership) barrier(ctx context.Context, timeout time.Duration) error {
	return l.futures.AwaitUntil(ctx, func() raft.Future { return l.raft.Barrier(timeout) })
}
