package reads

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

const (
	startTimeout = 2 * time.Second       // how long after the start local reads wait; longer than an election
	catchUpRetry = 20 * time.Millisecond // the pause between two attempts to catch up
)

// Progress tracks whether a node has caught up since its start. Create it with NewProgress.
//
// The state on disk is that of the last flush. Before there is a leader, raft does not know
// which of the later log entries are committed. So a node that has just started may know less
// than it has acknowledged. It has caught up once it has applied a read index that it requested
// after its start. Until then:
//
//   - It checks peers against its whole log, and believes a peer that has more of the log
//     (package identity).
//   - Local reads wait, but only briefly after the start, so that redirects work without a
//     majority (AwaitStart).
//   - Checks of tokens wait in the same way. For changes, and on a new node, they wait until
//     their deadline.
//   - It does not refuse a command because of the version of the command set.
//   - It does not check its own row in the table of nodes.
//   - It is not ready.
//
// Before it reports a link as missing or deleted, a node always asks the leader.
//
// To shorten the gap, a starting node first applies all entries that it knows to be committed.
// Each entry names an earlier one that is committed, and package datadir records the commit
// index for the last ones.
type Progress struct {
	caughtUp, ever atomic.Bool
	behind         chan struct{} // signaled by FallBehind

	waitEnded atomic.Bool // caught up or timed out: nobody waits any more
	ended     chan struct{}
}

// NewProgress returns the progress of a node that has just started.
func NewProgress() *Progress {
	return &Progress{ended: make(chan struct{}), behind: make(chan struct{}, 1)}
}

// CaughtUp reports whether the node has caught up, and has not fallen behind since.
func (p *Progress) CaughtUp() bool { return p.caughtUp.Load() }

// EverCaughtUp reports whether the node has caught up at some time since its start.
func (p *Progress) EverCaughtUp() bool { return p.ever.Load() }

// FallBehind records that the log has rejected entries, for example because of a full disk. The
// node must catch up again: it lags, although it is in contact with the leader.
func (p *Progress) FallBehind() {
	p.caughtUp.Store(false)
	pace.Wake(p.behind)
}

// AwaitStart waits until the node has caught up, but at most until two seconds after its start.
func (p *Progress) AwaitStart(ctx context.Context) error {
	if p.waitEnded.Load() {
		return nil
	}
	select {
	case <-p.ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: this node has just started and has not caught up yet", failure.ErrNoLeader)
	}
}

func (p *Progress) endWait() {
	if p.waitEnded.CompareAndSwap(false, true) {
		close(p.ended)
	}
}

// Run catches up after the start, and again whenever the node has fallen behind. It calls
// caughtUp each time.
func (r *Reader) Run(ctx context.Context, caughtUp func()) {
	p := r.cfg.Progress
	timer := time.AfterFunc(time.Until(r.cfg.Started.Add(startTimeout)), p.endWait)
	defer timer.Stop()

	for ctx.Err() == nil {
		asked := time.Now()
		try, cancel := context.WithTimeout(ctx, peers.AskTimeout)
		err := r.CatchUp(try)
		cancel()
		if err != nil {
			await.Sleep(ctx, catchUpRetry)
			continue
		}

		r.fresh.advance(asked) // until now, the age may have been a guess, or unknown
		p.caughtUp.Store(true)
		p.ever.Store(true)
		caughtUp()
		p.endWait()
		select {
		case <-p.behind:
			p.caughtUp.Store(false)
		case <-ctx.Done():
		}
	}
}

// CatchUpIfBehind waits until this node has applied everything that was acknowledged before the
// call. It only asks the leader if this node may be behind: if it has not caught up, or has not
// heard from the leader for a heartbeat timeout.
func (r *Reader) CatchUpIfBehind(ctx context.Context) error {
	if !r.cfg.Progress.CaughtUp() || !r.InContact() {
		return r.CatchUpAfterStart(ctx)
	}
	if r.cfg.Leadership.Serves() {
		return nil // the leader has applied everything that it has acknowledged
	}
	index, err := r.lastCommand(r.cfg.Raft.CommitIndex())
	if err != nil {
		return r.CatchUp(ctx)
	}
	return r.awaitApplied(ctx, index)
}

// CatchUpAfterStart is CatchUp for a request that cannot wait for Run. After a success,
// EverCaughtUp is true.
func (r *Reader) CatchUpAfterStart(ctx context.Context) error {
	err := r.CatchUp(ctx)
	if err == nil {
		r.cfg.Progress.ever.Store(true)
	}
	return err
}

// InContact reports whether this node leads or has just heard from the leader, and its process
// has not been paused since.
func (r *Reader) InContact() bool {
	age, _ := r.Age()
	return age < r.cfg.Heartbeat && r.cfg.Router.SinceRefresh() < r.cfg.Heartbeat
}
