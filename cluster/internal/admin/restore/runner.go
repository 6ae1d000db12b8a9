// Package restore runs a restore, from the upload of a backup until all nodes switch to the restored state.
// Package fsm defines what a restore does, and why it never causes a key to be issued twice.
//
// Any node can accept a backup. That node verifies the file, records a restore job, and writes the file to
// the raft log in parts. Every node then builds the new state in the background. When the nodes are ready,
// the leader proposes the switch to the new state. If they cannot get ready, the leader aborts the job.
//
// Failures have these effects:
//
//   - If the node that accepted the backup stops while it writes the parts, the job fails after 10 s.
//   - If the leader or a majority cannot build the new state, the job fails.
//   - If only a follower is down, has a full disk, or is stuck for 10 s, the other nodes switch without it. That
//     follower catches up later.
//   - If a follower is slow but makes progress, the other nodes wait for it for up to 10 minutes.
//
// Clients keep writing while a node builds the new state. The node remembers each row that they change, so that it
// can copy these changes into the new state. The memory for that is limited: if clients create about a million
// links meanwhile, the node may have to build the new state again.
//
// A node may reach the log entry with the switch before its new state is ready. It then builds the whole state
// while it applies that entry, and writes stall until it has finished.
package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/cluster/internal/ctxlock"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Config is what a Runner needs of its node.
type Config struct {
	Self    string
	Dir     *datadir.Dir
	Machine *fsm.Machine
	Peers   *peers.Poller
	Log     hclog.Logger

	Reads  reads.Waiter
	Writes writes.Committer
	Issuer *issuer.Issuer

	Leadership   leadership.State
	Proposer     propose.Submitter
	Disks        *health.Disks
	LeaderWrites *writes.Leader
}

// Runner runs this node's part of restores. It needs Stage, Prepare and Lead running.
type Runner struct {
	cfg Config
	ctx context.Context // ends when the node closes

	uploading ctxlock.Mutex          // held while this node has an upload
	uploads   chan *upload           // to Stage
	attending atomic.Pointer[string] // id of the job of the upload
	preparing atomic.Pointer[preparing]
}

// New returns the Runner of a node. ctx ends when the node closes.
func New(ctx context.Context, cfg Config) *Runner {
	return &Runner{cfg: cfg, ctx: ctx, uploading: ctxlock.New(), uploads: make(chan *upload)}
}

// Request says how to restore.
type Request struct {
	// Floors are positions below which no key is issued after the restore. A backup
	// of another cluster needs one for each key space.
	Floors fsm.Floors
	// IdempotencyKey, if set, makes the restore safe to retry.
	IdempotencyKey string
	// Owner is the caller's name. Each owner has its own idempotency keys.
	Owner string
}

// Result is what a restore did.
type Result struct {
	Backup   *pb.BackupHeader
	Restored *pb.Restored
	Index    uint64 // of the log
	Replayed bool   // the answer of an earlier restore with the same idempotency key
}

const (
	// backupPart is how much of a backup goes into one log entry.
	backupPart = 256 << 10
	// stageTimeout bounds the wait for one part to be applied.
	stageTimeout = 30 * time.Second
	// restoreTimeout limits the wait for the restore itself, in which a node may rewrite its
	// state. The state machine remembers request ids for much longer.
	restoreTimeout = 4 * time.Minute
	// stagingRoom is the disk space that a restore needs besides the new state, as a multiple of
	// the file's size: for the log and the staged parts. The node with the upload has stored that too.
	stagingRoom = 2
	// The new state gets a margin of a marginShare-th, for compactions and the error of its estimate.
	marginShare = 4
)

// Restore restores a backup, and waits for the outcome. The job fails if ctx ends before the
// leader has decided to switch.
func (r *Runner) Restore(ctx context.Context, backup io.Reader, request Request) (Result, error) {
	u, err := r.receive(ctx, backup, request)
	if err != nil {
		return Result{}, err
	}
	defer u.close()

	started, err := r.begin(ctx, u, true)
	if err == nil && started.Result == nil {
		err = r.stageJob(ctx, u, stageTimeout)
	}
	if err != nil {
		return Result{}, err
	}
	if started.Result != nil {
		return *started.Result, nil
	}

	job, err := r.awaitJob(ctx, u.job)
	if err != nil {
		return Result{}, err
	}
	return Result{Backup: u.header, Restored: job.Restored, Index: job.EndIndex}, nil
}

func (r *Runner) writeWithin(ctx context.Context, timeout time.Duration, cmd *pb.Command) (*pb.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return r.cfg.Writes.WriteOne(ctx, cmd)
}

// asNotApplied turns an unknown outcome into a failure. It is for commands that restore
// nothing, even if they were applied.
func asNotApplied(err error) error {
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		return failure.ErrNoLeader
	}
	return err
}

// Started is the answer of Start: either a job or a result.
type Started struct {
	Job Job
	// Result is set if no job was needed: an earlier restore with the idempotency key has
	// succeeded, or the cluster restored at once because not all its nodes support jobs yet.
	Result *Result
}

// Start returns as soon as the backup is verified and a job is recorded. Stage then writes the
// backup to the log.
func (r *Runner) Start(ctx context.Context, backup io.Reader, request Request) (Started, error) {
	u, err := r.receive(ctx, backup, request)
	if err != nil {
		return Started{}, err
	}

	started, err := r.begin(ctx, u, false)
	if err != nil || started.Result != nil {
		u.close()
		return started, err
	}

	select {
	case r.uploads <- u:
		return started, nil
	case <-r.ctx.Done():
		u.close()
		if u.repeated {
			return started, nil
		}
		return Started{}, failure.ErrStopped
	}
}

// Jobs returns the latest restore jobs, newest first. Only the first one can be running.
func (r *Runner) Jobs(ctx context.Context) []Job {
	var nodes []Progress
	asked, _ := r.cfg.Machine.RunningRestore()
	if asked.Preparing() {
		for _, m := range r.askMembers(ctx, asked.ID()) {
			nodes = append(nodes, m.Progress)
		}
	}

	rows, _ := r.cfg.Machine.RestoreJobs()
	jobs := make([]Job, len(rows))
	for i, row := range rows {
		jobs[i].RestoreJob = row
		if row.Preparing() && row.ID() == asked.ID() {
			jobs[i].Nodes = nodes
		}
	}
	return jobs
}

// Cancel ends a job without restoring anything, and reports whether the job exists.
func (r *Runner) Cancel(ctx context.Context, id string) (found bool, err error) {
	if err := r.cfg.Reads.CatchUp(ctx); err != nil {
		return false, err
	}

	job, _, err := r.findJob(id)
	if job.Running() {
		if _, err := r.cfg.Writes.WriteOne(ctx, abortRestore(id, pb.RestoreJob_CANCELED, "an admin canceled the restore")); !errors.Is(err, fsm.ErrNotStaged) {
			return true, err
		}
		job, _, err = r.findJob(id) // it has just ended
	}

	if job.GetRestored() != nil {
		return true, fmt.Errorf("%w: the backup is already restored", failure.ErrRefused)
	}
	return err == nil, nil
}
