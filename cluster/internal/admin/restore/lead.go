package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	// The leader asks the members about a job at intervals that grow from minRestorePoll to
	// maxRestorePoll.
	minRestorePoll = 2 * time.Millisecond
	maxRestorePoll = 250 * time.Millisecond
	// restoreSilence is how long the leader waits for a node that has stopped attending or
	// preparing.
	restoreSilence = 10 * time.Second
	// restorePatience is how long the leader waits for a majority that makes no progress, and
	// for a minority that does.
	restorePatience = 10 * time.Minute
)

// restoringMember is what a member says about a restore job.
type restoringMember struct {
	Progress
	voter, away, attending bool
	steps                  uint64
}

// askMembers asks all members concurrently. It returns none if the node is stopping.
func (r *Runner) askMembers(ctx context.Context, id string) []restoringMember {
	answers, _ := r.cfg.Peers.Poll(ctx, peers.All)
	members := make([]restoringMember, len(answers))
	for i, a := range answers {
		m := &members[i]
		m.Node, m.voter = string(a.ID), a.Suffrage == raft.Voter
		switch own := a.Status.GetRestore(); {
		case a.Err != nil:
			m.away, m.Problem = true, "it does not answer"
		case own.GetId() == id:
			m.Percent = int(own.Percent)
			m.Problem = own.Problem
			m.attending = own.Attending
			m.steps = own.Steps
		default: // it has to catch up first
			m.steps = a.Status.Applied
		}
	}

	return members
}

// restoreWatch decides when a leader completes or aborts a job. Safety does not depend on it: a
// node that is not ready only takes longer to apply the restore.
type restoreWatch struct {
	leader   string
	attended time.Time // when a member last attended the job
	active   time.Time // when any member last worked on the job
	majority time.Time // when the leader and a majority were first ready
	members  map[string]lastStep
}

type lastStep struct {
	steps uint64
	at    time.Time
}

func newRestoreWatch(leader string, now time.Time) *restoreWatch {
	return &restoreWatch{leader: leader, attended: now, active: now, members: map[string]lastStep{}}
}

// prepared reports whether it is time to switch. It returns an error if that time will not come.
func (w *restoreWatch) prepared(now time.Time, members []restoringMember) (bool, error) {
	for _, m := range members {
		w.noteProgress(now, m)
	}
	r := w.readiness(now, members)

	majorityFailed := r.failed > 0 && r.voters-r.failed <= r.voters/2
	if r.leader.Problem != "" || majorityFailed {
		return false, errors.New(strings.Join(r.problems, "; "))
	}

	// A minority that is still working gets some more time.
	if r.leader.Percent == 100 && r.ready > r.voters/2 {
		if w.majority.IsZero() {
			w.majority = now
		}
		return !r.working || now.Sub(w.majority) > restorePatience, nil
	}

	if now.Sub(w.active) > restorePatience {
		return false, fmt.Errorf("%d of %d voters are ready, and no node has made progress for %s; see `kgs cluster status`",
			r.ready, r.voters, restorePatience)
	}
	return false, nil
}

// noteProgress records the time if a member answers for the first time, or has taken a step.
func (w *restoreWatch) noteProgress(now time.Time, m restoringMember) {
	last, known := w.members[m.Node]
	hasAdvanced := m.Percent < 100 && m.steps != last.steps
	if !m.away && (!known || hasAdvanced) {
		w.members[m.Node] = lastStep{m.steps, now}
		w.active = now
	}
}

// readiness sums up what the members say about a job.
type readiness struct {
	voters, ready, failed int // these count only voters
	leader                restoringMember
	problems              []string
	working               bool // a member that is not ready has made progress lately
}

func (w *restoreWatch) readiness(now time.Time, members []restoringMember) (r readiness) {
	for _, m := range members {
		if m.Node == w.leader {
			r.leader = m
		}

		vote := 0
		if m.voter {
			vote = 1
		}
		r.voters += vote

		switch {
		case m.Percent == 100:
			r.ready += vote
		case m.Problem != "" && !m.away:
			r.failed += vote
			r.problems = append(r.problems, m.Node+": "+m.Problem)
		case now.Sub(w.members[m.Node].at) < restoreSilence:
			r.working = true
		}
	}
	return r
}

// Lead completes or aborts each job while this node leads, until ctx ends. It must not run as
// one of the leader's tasks, because a restore restarts them.
func (r *Runner) Lead(ctx context.Context) { r.forEachJob(ctx, r.lead) }

// lead returns when the job has ended.
func (r *Runner) lead(ctx context.Context, id string) {
	var watch *restoreWatch
	var watched uint64 // term
	for wait := minRestorePoll; ctx.Err() == nil; wait = min(wait+wait/2, maxRestorePoll) {
		job, _ := r.cfg.Machine.RunningRestore()
		if job.ID() != id {
			r.logOutcome(id)
			return
		}

		if term, err := r.cfg.Leadership.Leading(); err == nil {
			if term != watched {
				watch, watched = newRestoreWatch(r.cfg.Self, time.Now()), term
			}
			if err := r.advance(ctx, job, watch); err != nil {
				r.cfg.Log.Debug("the restore has to wait", "restore", id, "reason", err)
				wait = maxRestorePoll
			}
		}

		cancelable.Sleep(ctx, wait)
	}
}

// advance completes or aborts the job if it is time.
func (r *Runner) advance(ctx context.Context, job fsm.RestoreJob, watch *restoreWatch) error {
	abort := func(failure pb.RestoreJob_Failure, reason error) error {
		_, err := r.cfg.Proposer.SubmitOwn(ctx, abortRestore(job.ID(), failure, reason.Error()))
		return err
	}
	members := r.askMembers(ctx, job.ID())
	switch {
	case job.Preparing() && !job.Request.Attended:
	case slices.ContainsFunc(members, func(m restoringMember) bool { return m.attending }):
		watch.attended = time.Now()
	case time.Since(watch.attended) > restoreSilence:
		return abort(pb.RestoreJob_INTERRUPTED, fmt.Errorf("%s has failed or lost its client; check its log, and send the backup again", job.Request.Node))
	default:
		return nil
	}

	if !job.Preparing() {
		return nil
	}

	ready, err := watch.prepared(time.Now(), members)
	if err != nil {
		return abort(pb.RestoreJob_NOT_PREPARED, err)
	}
	if refusal := r.cfg.Disks.Refusal(); !ready || refusal != nil {
		return refusal
	}

	proposing, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()

	a := r.cfg.LeaderWrites.ProposePaused(proposing, job.Command())
	switch {
	case errors.Is(a.Err, failure.ErrRevoked):
		return abort(pb.RestoreJob_REVOKED, a.Err)
	case a.Err == nil && (a.Result.Replayed || a.Result.Code == pb.Code_IDEMPOTENCY_MISMATCH):
		return abort(pb.RestoreJob_REFUSED, errors.New("another request has used its idempotency key in the meantime"))
	}
	return a.Err
}

// logOutcome logs the outcome of a job.
func (r *Runner) logOutcome(id string) {
	switch job, _, err := r.findJob(id); {
	case err != nil:
	case job.Restored != nil:
		r.cfg.Log.Info("a backup is restored", "restore", id, "backup", job.Request.Backup.GetIndex(), "index", job.EndIndex,
			"links", job.Restored.Links, "links_lost", job.Restored.LinksLost, "adopted", job.Restored.Adopted)
	default:
		r.cfg.Log.Warn("a restore has failed; nothing was restored", "restore", id, "reason", job.Detail)
	}
}
