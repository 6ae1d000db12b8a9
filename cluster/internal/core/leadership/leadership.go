// Package leadership decides when this node serves as the leader, and starts and stops the
// leader's work. It owns the term in which the node serves, and the pause. It writes nothing to
// the log but barriers.
//
// A node is elected when raft says that it leads. It serves when it also answers requests as
// the leader. The two differ, because raft reports a new leader before that node has applied
// the entries of earlier terms, so it might answer from an old state. The node serves only
// after a barrier in its own term: an empty log entry that is applied after all earlier ones.
// At the end of the term, it stops serving and closes its key buffers before anything else.
//
// A serving leader can be paused: it issues no keys and accepts no writes while it transfers
// leadership to another node, restores a backup, raises a floor or retires a key space. It resigns
// if it is too unhealthy to serve, and it is deposed when raft no longer leads, for whatever
// reason. The term is retired once the leader's [Work] has cleaned up, which includes returning
// the buffered keys through the new leader.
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
	fail    func(error) // stops the node
	losses  *losses

	notify       chan bool            // raft reports that it won or lost leadership
	restart      chan uint64          // see Restart
	termContexts chan context.Context // see Await

	servingTerm  atomic.Uint64 // the term in which this node serves, or 0
	resignedTerm atomic.Uint64 // the last term in which Resign was called
	paused       atomic.Bool
	lastServed   atomic.Pointer[servedTerm] // the last term in which this node began to serve
	lastRetired  atomic.Pointer[servedTerm] // the last term for which Work.Deposed is done
}

// servedTerm is a term in which this node has begun to serve.
type servedTerm struct {
	number uint64
	ended  <-chan struct{} // closed when the node stops serving, or closes
}

// New returns the Leadership of a node. ctx must end when the node closes. fail must stop the node,
// and is called if raft is stuck (ErrStuck).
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
	term = l.servingTerm.Load()
	if term == 0 {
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

// Restart makes the leader stop its work and begin again in the same term, as after an election:
// it closes its key buffers, passes a barrier, and ends any pause. So the outcome of every
// earlier proposal is known before it issues keys again. In another term Restart does nothing. It
// does not wait for these steps.
func (l *Leadership) Restart(term uint64) {
	select {
	case l.restart <- term:
	case <-l.ctx.Done():
	}
}

// Resign stops serving without waiting for raft, which may hang. The node appends no further
// barrier in the term. That could make its log the longest, and raft might then have to elect this
// unhealthy node again.
func (l *Leadership) Resign(term uint64, why *Reason) {
	l.log.Error("this leader cannot serve, and resigns", "term", term, "reason", why.detail)
	l.resignedTerm.Store(term)
	l.losses.nextReason.Store(why)
	// Restart stops the work, and resignedTerm keeps it from beginning again.
	l.Restart(term)
}

// HasResigned reports whether Resign was called for the term.
func (l *Leadership) HasResigned(term uint64) bool { return l.resignedTerm.Load() == term }

// Await waits until this node serves requests as the leader. It returns a context that ends when
// the node stops serving: at the end of the term, or at Leadership.Restart. It is for work outside
// this package that only the leader may do, such as sending webhooks.
func (l *Leadership) Await(ctx context.Context) (context.Context, error) {
	select {
	case termCtx := <-l.termContexts:
		return termCtx, nil
	case <-l.ctx.Done():
		return nil, failure.ErrStopped
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// AwaitEnd waits until this node has stopped serving in the term. A transfer calls it after raft
// has stepped down, because the node notices that later, and would still report that it leads. It
// returns immediately unless the term is the last one that the node has served.
func (l *Leadership) AwaitEnd(term uint64) {
	served := l.lastServed.Load()
	if served != nil && served.number == term {
		<-served.ended
	}
}

// AwaitRetired waits until Work.Deposed is done with the last term that this node has served, or
// ctx ends. A resigned leader that is closing waits for this, so that it first returns its
// buffered keys through the new leader.
func (l *Leadership) AwaitRetired(ctx context.Context) {
	served := l.lastServed.Load()
	for l.lastRetired.Load() != served && ctx.Err() == nil {
		await.Sleep(ctx, 10*time.Millisecond)
	}
}

// StuckAfter is how long raft may refuse entries after a failed transfer. A transfer ends within
// raft's timeout and two elections. But raft's flag "transfer in progress" can stay set after the
// transfer and even after the term. Then only a restart clears it (hashicorp/raft#696).
const StuckAfter = 15 * time.Second

// ErrStuck means that raft has refused entries for StuckAfter, so the node cannot continue.
var ErrStuck = errors.New("raft is stuck in a leadership transfer that has ended; the node must be restarted")

// AwaitCommit checks that raft accepts entries again after a failed leadership transfer. It appends
// a barrier, and returns nil once that is applied. If raft keeps answering that a transfer is in
// progress, AwaitCommit stops the node with ErrStuck, because only a restart of the process helps.
// passBarrier makes the same check at the start of a term.
func (l *Leadership) AwaitCommit(ctx context.Context) error {
	deadline := time.Now().Add(StuckAfter)
	ctx, cancel := context.WithTimeout(ctx, StuckAfter+barrierTimeout)
	defer cancel()

	for ctx.Err() == nil && time.Now().Before(deadline) {
		err := l.barrier(ctx, time.Second)
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return err
		}
		await.Sleep(ctx, 100*time.Millisecond)
	}

	// A node that is closing anyway has not failed.
	if l.ctx.Err() == nil {
		l.fail(ErrStuck)
	}
	return ErrStuck
}

// barrier returns when this node has applied everything that is in its log now, or ctx ends.
// enqueueTimeout only limits the wait for space in raft's queue.
func (l *Leadership) barrier(ctx context.Context, enqueueTimeout time.Duration) error {
	return l.futures.AwaitUntil(ctx, func() raft.Future { return l.raft.Barrier(enqueueTimeout) })
}
