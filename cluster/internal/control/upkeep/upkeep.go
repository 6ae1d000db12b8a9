// Package upkeep runs the background work of a node.
//
// The leader runs [Tasks]: jobs that are too large for one log entry. Each task proposes one short step at a time.
// If clients are writing, a task normally pauses between its steps, so that the clients get at least half of the
// time. The state machine records each task's progress, so the next leader can continue the task.
//
// Every node also limits the size of its raft log (LogTuner). A node that cannot write its last visit counts to the
// log when it stops saves them in a file. After its next start, it writes these counts to the log (VisitFiles).
package upkeep

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Tasks are the leader's background tasks. Each runs until its context ends.
type Tasks struct {
	Leadership leadership.State
	Proposer   Proposer
	Members    Members
	Machine    *fsm.Machine
	Now        func() time.Time

	folds foldSignals
}

// Propose applies a command of the leader itself, except during a transfer or a restore.
func (t *Tasks) Propose(ctx context.Context, cmd *pb.Command) error {
	if !t.Leadership.Serves() || t.Leadership.Paused() {
		return failure.ErrNotLeader
	}
	_, err := t.Proposer.SubmitOwn(ctx, cmd)
	return err
}

// afterChanges calls work at each tick, unless it has reported true and the state's revision is
// still the same.
func (t *Tasks) afterChanges(ctx context.Context, tick time.Duration, work func(context.Context) (done bool)) {
	for done := uint64(0); ctx.Err() == nil; cancelable.Sleep(ctx, tick) {
		if revision := t.Machine.Revision(); revision != done && work(ctx) {
			done = revision
		}
	}
}

// claimTick is how often the leader checks for new key spaces.
const claimTick = time.Second

// ClaimAliases marks existing aliases as used in each new key space that contains them. It runs
// in the background, so that the first request for that key space does not have to wait for it.
func (t *Tasks) ClaimAliases(ctx context.Context) {
	t.afterChanges(ctx, claimTick, t.claimAll)
}

// claimAll reports false if some aliases are left to claim.
func (t *Tasks) claimAll(ctx context.Context) bool {
	rows, err := t.Machine.Keyspaces()
	if err != nil {
		return false
	}

	share := newShare(t.Proposer)
	for _, row := range rows {
		for {
			last, err := t.Machine.Keyspace(row.Name)
			if err != nil || last.ClaimFrom == "" { // a restore has removed the key space, or it is done
				break
			}
			start := time.Now()
			claim := &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: row.Name}}} // generates no keys, only claims
			if _, err := t.Proposer.SubmitOwn(ctx, claim); err != nil || t.Leadership.Paused() {
				return false
			}
			share.yield(ctx, start)
		}
	}

	return true
}

// sweepRetry is the pause after a SweepWebhook that failed.
const sweepRetry = time.Second

// SweepWebhooks ends the periods in which webhooks count visits, and deletes discarded events.
func (t *Tasks) SweepWebhooks(ctx context.Context) {
	share := newShare(t.Proposer)
	for ctx.Err() == nil {
		hooks, changed := t.Machine.Webhooks()
		soonest := fsm.MaxWebhookInterval
		for _, h := range hooks {
			op, wait := nextSweep(h, t.Now())
			soonest = min(soonest, wait)
			if wait > 0 {
				continue
			}
			start := time.Now()
			if t.Propose(ctx, &pb.Command{Op: &pb.Command_SweepWebhook{SweepWebhook: op}}) != nil {
				cancelable.Sleep(ctx, sweepRetry)
				break
			}
			share.yield(ctx, start)
		}

		select {
		case <-changed:
		case <-time.After(soonest):
		case <-ctx.Done():
		}
	}
}

// nextSweep returns the command that a webhook needs now, or else how long it needs none.
func nextSweep(h *pb.Webhook, now time.Time) (op *pb.SweepWebhook, wait time.Duration) {
	wait = fsm.MaxWebhookInterval
	if len(h.Periods) > 0 {
		p := h.Periods[0]
		wait = time.UnixMilli(p.To).Sub(now)
		early := wait.Milliseconds() > 2*h.Interval // the interval was shortened, or a wrong clock began the period
		if wait <= 0 || early || h.Deleted || p.Next != "" || len(h.Periods) > 1 {
			return &pb.SweepWebhook{Id: h.Id, Period: p.Number}, 0
		}
	}

	if h.Deleted || h.Swept < h.Head {
		return &pb.SweepWebhook{Id: h.Id}, 0
	}
	return nil, wait
}
