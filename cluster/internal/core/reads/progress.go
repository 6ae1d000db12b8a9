package reads

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	// startTimeout is how long after the start local reads wait for the node to catch up. It is
	// longer than an election.
	startTimeout = 2 * time.Second
	// catchUpRetry is the pause between two attempts to catch up.
	catchUpRetry = 20 * time.Millisecond
)

// Progress tracks whether a node has caught up with the leader since the node started. The node has caught up
// once it has asked the leader how far the log is committed, and has applied the log that far. Create a
// Progress with NewProgress.
//
// A node that has just started may lack writes that it acknowledged before the restart, because its state on
// disk is only as new as the last flush. At startup it replays the log entries that it knows to be committed
// (package datadir), but only a leader can tell it about the rest. So until the node has caught up:
//
//   - The node does not report itself as ready.
//   - Local reads, which do not ask the leader, wait. So do the checks of their access tokens. Both stop waiting
//     once the node has run for startTimeout (see AwaitStart).
//   - The check of a write's access token waits for as long as the request's deadline allows. So does the check of
//     a read's token on a new node, which replays the log from the beginning and might accept a long-revoked token.
//   - The node may have missed the log entry that added a peer. So it believes a peer that claims to have joined
//     the cluster after the last change that the node knows of (package identity).
//   - The node does not check or update what the cluster has recorded about it, such as its addresses (package
//     membership).
type Progress struct {
	caughtUp     atomic.Bool
	everCaughtUp atomic.Bool
	fellBehind   chan struct{} // signaled by FallBehind

	// AwaitStart stops blocking once the node has caught up, or startTimeout has passed.
	waitEnded atomic.Bool   // spares later callers the channel
	endOfWait chan struct{} // closed when waitEnded is set
}

// NewProgress returns the progress of a node that has just started.
func NewProgress() *Progress {
	return &Progress{
		fellBehind: make(chan struct{}, 1),
		endOfWait:  make(chan struct{}),
	}
}

// CaughtUp reports whether the node has caught up, and has not fallen behind since.
func (p *Progress) CaughtUp() bool { return p.caughtUp.Load() }

// EverCaughtUp reports whether the node has caught up at some time since its start.
func (p *Progress) EverCaughtUp() bool { return p.everCaughtUp.Load() }

// FallBehind records that the log has rejected entries, for example because of a full disk. The
// node must catch up again: it lags, although it is in contact with the leader.
func (p *Progress) FallBehind() {
	p.caughtUp.Store(false)
	pace.Wake(p.fellBehind)
}

// AwaitStart waits until the node has caught up with the leader, or has been running for startTimeout. It
// returns an error only if ctx ends first.
//
// Reads that do not ask the leader call AwaitStart, because a node that has just started may lack writes
// that it acknowledged before the restart. The wait is limited because redirects must work even without a
// majority.
func (p *Progress) AwaitStart(ctx context.Context) error {
	if p.waitEnded.Load() {
		return nil
	}

	select {
	case <-p.endOfWait:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%w: this node has just started and has not caught up yet", failure.ErrNoLeader)
	}
}

// endWait releases all current and future callers of AwaitStart.
func (p *Progress) endWait() {
	if p.waitEnded.CompareAndSwap(false, true) {
		close(p.endOfWait)
	}
}

// Run catches up after the start, and again whenever the node has fallen behind, until ctx
// ends. It calls onCaughtUp each time.
func (r *Reader) Run(ctx context.Context, onCaughtUp func()) {
	progress := r.cfg.Progress
	timer := time.AfterFunc(time.Until(r.cfg.Started.Add(startTimeout)), progress.endWait)
	defer timer.Stop()

	for ctx.Err() == nil {
		askedAt := time.Now()
		if err := r.tryCatchUp(ctx); err != nil {
			cancelable.Sleep(ctx, catchUpRetry)
			continue
		}

		// Until now, the age may have been a guess, or unknown.
		r.fresh.advance(askedAt)
		progress.caughtUp.Store(true)
		progress.everCaughtUp.Store(true)
		onCaughtUp()
		progress.endWait()

		select {
		case <-progress.fellBehind:
			// FallBehind has stored this too, but the lines above may have overwritten it.
			progress.caughtUp.Store(false)
		case <-ctx.Done():
		}
	}
}

// tryCatchUp is CatchUp with the timeout of one request to a peer. Run retries it, so that a request that
// hangs does not keep the node from catching up.
func (r *Reader) tryCatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	return r.CatchUp(ctx)
}

// CatchUpIfBehind waits until this node's state is recent enough to check the access token of a write. It is
// cheaper than CatchUp, but not linearizable: normally it does not ask the leader, and only waits until this
// node has applied the entries that it knows to be committed.
//
// CatchUpIfBehind does ask the leader if this node may have missed committed entries. That is the case if the node
// has not caught up since it started or since a write to its log failed, or if the node was last up to date more
// than a heartbeat timeout ago.
func (r *Reader) CatchUpIfBehind(ctx context.Context) error {
	if !r.cfg.Progress.CaughtUp() || !r.InContact() {
		return r.CatchUpAfterStart(ctx)
	}

	// The leader has applied everything that it has acknowledged.
	if r.cfg.Leadership.Serves() {
		return nil
	}

	// A follower that is in contact relies on the commit index that it has last received.
	index, err := r.lastCommand(r.cfg.Raft.CommitIndex())
	if err != nil {
		return r.CatchUp(ctx)
	}
	return r.awaitApplied(ctx, index)
}

// CatchUpAfterStart waits until this node has caught up with the leader, as CatchUp does. On success it also
// sets Progress.EverCaughtUp.
//
// Some checks need to ask the leader only once after the node starts, such as whether the cluster requires
// access tokens. They call CatchUpAfterStart while EverCaughtUp is false, so the first success spares later
// checks the round trip.
func (r *Reader) CatchUpAfterStart(ctx context.Context) error {
	err := r.CatchUp(ctx)
	if err == nil {
		r.cfg.Progress.everCaughtUp.Store(true)
	}
	return err
}

// InContact reports whether this node leads, or was up to date with the leader within the last heartbeat timeout.
// If it reports false, the node may have missed recent changes, so CatchUpIfBehind asks the leader.
//
// InContact also reports false just after the process was suspended. That holds even on a leader, which may have
// been replaced in the meantime.
func (r *Reader) InContact() bool {
	// A leader's age is always 0, even just after a pause. The router refreshes several times in
	// a heartbeat timeout, so an older refresh reveals the pause.
	age, _ := r.Age()
	return age < r.cfg.Heartbeat && r.cfg.Router.SinceRefresh() < r.cfg.Heartbeat
}
