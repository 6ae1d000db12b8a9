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
	// startTimeout is how long after the start local reads wait for the node to catch up. It is
	// longer than an election.
	startTimeout = 2 * time.Second
	// catchUpRetry is the pause between two attempts to catch up.
	catchUpRetry = 20 * time.Millisecond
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

// AwaitStart waits until the node has caught up with the leader, or has been running for
// startTimeout. Reads that do not ask the leader call it, because a node that has just started may
// know less than it has acknowledged. The wait is limited because redirects must also work without
// a majority. It fails only if ctx ends first.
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
			await.Sleep(ctx, catchUpRetry)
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

// tryCatchUp is CatchUp with the timeout of one request to a peer. Run repeats it, so that a
// request that hangs does not keep the node from catching up.
func (r *Reader) tryCatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	return r.CatchUp(ctx)
}

// CatchUpIfBehind waits until this node has applied the entries that it knows to be committed. It
// asks the leader only if this node may be behind: if it has not caught up, or has not heard from
// the leader for a heartbeat timeout. That makes it cheaper than CatchUp, but not linearizable. A
// node calls it before it checks the token of a write.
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

// CatchUpAfterStart is CatchUp for a request that may arrive before Run has caught up for the
// first time. A success counts as that first time: afterwards EverCaughtUp is true, so later
// checks of tokens need not ask the leader for that reason.
func (r *Reader) CatchUpAfterStart(ctx context.Context) error {
	err := r.CatchUp(ctx)
	if err == nil {
		r.cfg.Progress.everCaughtUp.Store(true)
	}
	return err
}

// InContact reports whether this node leads or has just heard from the leader, and its process
// has not been paused since. If not, the node may lack recent changes without knowing it, so
// CatchUpIfBehind asks the leader.
func (r *Reader) InContact() bool {
	// A leader's age is always 0, even just after a pause. The router refreshes several times in
	// a heartbeat timeout, so an older refresh reveals the pause.
	age, _ := r.Age()
	return age < r.cfg.Heartbeat && r.cfg.Router.SinceRefresh() < r.cfg.Heartbeat
}
