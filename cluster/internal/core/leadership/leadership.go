// Package leadership decides when this node acts as the leader, and starts and stops the leader's work.
//
// Being elected and serving are two different states. A node is elected as soon as raft says that it leads.
// At that point it may not have applied the entries of earlier terms, so it could answer from outdated
// state. It therefore appends a barrier first: an empty log entry, which is applied after all earlier
// entries. Once the barrier is applied, the node serves, which means that it answers requests as the
// leader. Barriers are the only entries that this package writes.
//
// A serving leader hands out keys from buffers in its memory. Three things interrupt or end serving. The
// leader can be:
//
//   - Paused. It accepts no writes and does not refill its buffers. The leader pauses when it must empty the
//     buffers and keep them empty: to transfer leadership, or to run a command that may forbid some of the
//     buffered keys, such as restoring a backup (see ProposePaused in package writes).
//   - Resigned. It stopped serving on its own, because it is unhealthy.
//   - Deposed. Raft says that the node no longer leads, for whatever reason.
//
// When a term ends, the node first stops serving and hands out no more keys. Then [Work] cleans up: for
// example, it sends the keys that were left in the buffers to the new leader, so that they are not wasted.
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
	"github.com/kgs-cluster/kgs/internal/cancelable"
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

// Pause makes the leader stop accepting writes and refilling its key buffers, for example during a leadership
// transfer or a restore. The leader still hands out the keys that are already in its buffers. To stop that
// too, call Issuer.Release.
//
// Pause reports false if the leader is already paused. The pause lasts until Unpause, or until this node next
// starts serving as the leader.
func (l *Leadership) Pause() bool { return l.paused.CompareAndSwap(false, true) }

// Unpause ends the pause.
func (l *Leadership) Unpause() { l.paused.Store(false) }

// Paused reports whether the leader is paused.
func (l *Leadership) Paused() bool { return l.paused.Load() }

// Restart makes the leader stop serving and start again in the same term, as if it had just been elected. Use
// it when the leader must not hand out keys until it knows which of its proposed commands took effect. For
// example, a restore that has timed out may still commit, and forbid some keys.
//
// The leader stops handing out keys, appends an empty log entry, and waits until that entry is applied. By
// then, every earlier command has been applied or has failed. The leader then serves again, even if it was
// paused before.
//
// Restart returns without waiting for these steps. It does nothing unless the node serves in the given term.
func (l *Leadership) Restart(term uint64) {
	select {
	case l.restart <- term:
	case <-l.ctx.Done():
	}
}

// Resign makes an unhealthy leader stop serving right away, without waiting for raft, which may hang. The
// node does not serve again in this term.
//
// Resign stops the leader's work by calling Restart, but first sets resignedTerm, so that Restart does not append
// its usual empty log entry. That entry could get the unhealthy node elected again: if no other node received the
// entry, this node would have the most up-to-date log, which raft's elections favor.
func (l *Leadership) Resign(term uint64, why *Reason) {
	l.log.Error("this leader cannot serve, and resigns", "term", term, "reason", why.detail)
	l.resignedTerm.Store(term)
	l.losses.nextReason.Store(why)
	// Restart stops the work, and resignedTerm keeps it from beginning again.
	l.Restart(term)
}

// HasResigned reports whether Resign was called for the term.
func (l *Leadership) HasResigned(term uint64) bool { return l.resignedTerm.Load() == term }

// Await waits until this node serves as the leader. The returned context ends when the node stops serving:
// at the end of the term, or at Restart. Other packages use Await for work that only the leader may do,
// such as sending webhooks.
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

// AwaitEnd waits until this node has stopped serving as the leader in the given term. It returns immediately
// if that is not the node's most recent term as leader.
//
// The node learns only after a short delay that raft has stepped down. A leadership transfer calls AwaitEnd
// before it reports success, because otherwise the node could still claim to lead afterwards.
func (l *Leadership) AwaitEnd(term uint64) {
	served := l.lastServed.Load()
	if served != nil && served.number == term {
		<-served.ended
	}
}

// AwaitRetired waits until this node has cleaned up after its most recent term as leader, or until ctx ends.
// The cleanup (Work.Deposed) sends the keys that were left in the node's buffers to the new leader. A node
// that has resigned calls AwaitRetired before it shuts down, so that these keys are not wasted.
func (l *Leadership) AwaitRetired(ctx context.Context) {
	served := l.lastServed.Load()
	for l.lastRetired.Load() != served && ctx.Err() == nil {
		cancelable.Sleep(ctx, 10*time.Millisecond)
	}
}

// StuckAfter is how long raft may answer "leadership transfer in progress" before the node considers raft
// stuck. A real transfer ends sooner: within raft's timeout plus two elections. But a bug can leave raft's
// transfer flag set, even into later terms, and only a restart of the process clears it
// (hashicorp/raft#696).
const StuckAfter = 15 * time.Second

// ErrStuck means that raft has refused entries for StuckAfter, so the node cannot continue.
var ErrStuck = errors.New("raft is stuck in a leadership transfer that has ended; the node must be restarted")

// AwaitCommit checks that raft accepts entries again after a failed leadership transfer. It appends an empty
// log entry, and returns nil once that entry is applied.
//
// A bug in raft can make it refuse entries with "transfer in progress" until the process restarts. So if that
// refusal lasts for StuckAfter, AwaitCommit stops the node with ErrStuck.
func (l *Leadership) AwaitCommit(ctx context.Context) error {
	deadline := time.Now().Add(StuckAfter)
	ctx, cancel := context.WithTimeout(ctx, StuckAfter+barrierTimeout)
	defer cancel()

	for ctx.Err() == nil && time.Now().Before(deadline) {
		err := l.barrier(ctx, time.Second)
		if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
			return err
		}
		cancelable.Sleep(ctx, 100*time.Millisecond)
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
