package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/writes"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// jobVersion is the version of the command set that introduced restore jobs.
const jobVersion = 5

// RestoreJob is a restore that is running or has ended.
type RestoreJob struct {
	fsm.RestoreJob
	Nodes []RestoreProgress // of all members, while the job is preparing
}

// RestoreProgress is how far a member has prepared a restore.
type RestoreProgress struct {
	Node    string
	Percent int    // an estimate; 100 only if the node is ready to switch
	Problem string // why the node does not prepare
}

// StartedRestore is the answer of StartRestore: either a job or a result.
type StartedRestore struct {
	Job RestoreJob
	// Result is set if no job was needed: an earlier restore with the idempotency key has succeeded, or the
	// cluster restored at once because not all its nodes support jobs yet.
	Result *RestoreResult
}

// StartRestore is RestoreBackup, but returns as soon as the backup is verified and a job is recorded. This node
// then stages the backup. If it stops before that is complete, the job fails, unless the request is repeated in
// time with the same idempotency key. Afterwards the job does not depend on any single node.
func (n *Node) StartRestore(ctx context.Context, r io.Reader, request RestoreRequest) (StartedRestore, error) {
	u, err := n.receiveBackup(ctx, r, request)
	if err != nil {
		return StartedRestore{}, err
	}
	started, err := n.beginRestore(ctx, u, false)
	if err != nil || started.Result != nil {
		u.close()
		return started, err
	}
	select {
	case n.uploads <- u:
		return started, nil
	case <-n.ctx.Done():
		if u.close(); u.repeated {
			return started, nil
		}
		return StartedRestore{}, ErrStopped
	}
}

// stageUploads stages the backups of StartRestore.
func (n *Node) stageUploads(ctx context.Context) {
	for {
		select {
		case u := <-n.uploads:
			if err := n.stageJob(ctx, u, restoreTimeout); err != nil {
				n.log.Warn("cannot stage the backup", "restore", u.job, "reason", err)
			}
			u.close()
		case <-ctx.Done():
			return
		}
	}
}

// beginRestore starts a job for the upload, or finds the running one with its idempotency key.
func (n *Node) beginRestore(ctx context.Context, u *upload, attended bool) (StartedRestore, error) {
	if n.machine.Version() < jobVersion {
		done, err := n.restoreAtOnce(ctx, u)
		if err != nil {
			return StartedRestore{}, err
		}
		return StartedRestore{Result: &done}, nil
	}
	h := u.header
	op := &pb.BeginRestore{
		Restore: randomID(), Node: n.cfg.NodeID, Size: uint64(u.Size()), PartSize: backupPart, Floor: u.floors.Others, Floors: u.floors.Named,
		Backup: &pb.BackupHeader{ClusterId: h.ClusterId, Index: h.Index, Term: h.Term, Time: h.Time, Links: h.Links}, Attended: attended,
		Jumps: n.keys.Jumps(), AutoFloor: u.floors.Auto,
	}
	op.Token = writes.Token(ctx)
	running, _ := n.machine.RunningRestore()
	u.repeated = u.key != nil && u.key.Key == running.GetIdempotency().GetKey()
	r, err := n.writeWithin(ctx, stageTimeout, &pb.Command{Idempotency: u.key, Op: &pb.Command_BeginRestore{BeginRestore: op}})
	if err != nil {
		if !u.repeated { // otherwise the command may have detached the job from its request
			err = harmless(err)
		}
		return StartedRestore{}, err
	}
	if r.Restored != nil {
		return StartedRestore{Result: &RestoreResult{Backup: h, Restored: r.Restored, Index: r.Index, Replayed: r.Replayed}}, nil
	}
	u.job, u.repeated = r.Restore, r.Restore != op.Restore
	n.attending.Store(&u.job)
	job, _, err := n.findJob(u.job)
	return StartedRestore{Job: RestoreJob{RestoreJob: job}}, err
}

// stageJob writes the missing parts of the backup to the log, until the job has all of them or has ended.
// Another node may do the same for a repeated request. timeout is for each part.
func (n *Node) stageJob(ctx context.Context, u *upload, timeout time.Duration) error {
	for {
		job, _ := n.machine.RunningRestore()
		if job.ID() != u.job || job.Preparing() {
			return nil
		}
		data, err := u.Part(job.Staged, int64(job.Request.PartSize))
		if err == nil {
			op := &pb.StageBackup{Restore: u.job, Part: job.Staged, Data: data, Job: true}
			_, err = n.writeWithin(ctx, timeout, &pb.Command{Op: &pb.Command_StageBackup{StageBackup: op}})
		}
		switch {
		case err == nil, errors.Is(err, fsm.ErrNotStaged):
		case errors.Is(err, fsm.ErrOutcomeUnknown) && job.Staged+1 == job.Parts(): // the leader may already be switching
			return err
		case u.repeated:
			return fmt.Errorf("%w: %s", unknownRestore(u.job), err.Error())
		default:
			return fmt.Errorf("%w (nothing was restored)", harmless(err))
		}
	}
}

// findJob returns a job that this node has applied, and a channel that is closed when it may have changed.
func (n *Node) findJob(id string) (fsm.RestoreJob, <-chan struct{}, error) {
	jobs, changed := n.machine.RestoreJobs()
	at := slices.IndexFunc(jobs, func(j fsm.RestoreJob) bool { return j.ID() == id })
	if at < 0 { // many newer jobs have displaced it
		return fsm.RestoreJob{}, nil, unknownRestore(id)
	}
	return jobs[at], changed, nil
}

func unknownRestore(id string) error { return &UnknownOutcomeError{Request: id} }

// awaitJob waits for the end of a job. It gives up if this node loses contact with the cluster.
func (n *Node) awaitJob(ctx context.Context, id string) (fsm.RestoreJob, error) {
	for {
		job, changed, err := n.findJob(id)
		if err != nil {
			return job, err
		}
		if !job.Running() && n.machine.WaitApplied(ctx, job.EndIndex) == nil {
			return job, failureOf(job)
		}
		select {
		case <-changed:
			continue
		case <-time.After(stageTimeout):
			contact, cancel := context.WithTimeout(ctx, restoreTimeout)
			err := n.reads.CatchUp(contact)
			if cancel(); err == nil {
				continue
			}
		case <-ctx.Done():
		case <-n.ctx.Done():
		}
		return job, unknownRestore(id)
	}
}

// failureOf returns why a job has failed, or nil.
func failureOf(job fsm.RestoreJob) error {
	switch job.Failure {
	case pb.RestoreJob_NONE:
		return nil
	case pb.RestoreJob_REVOKED:
		return ErrRevoked
	case pb.RestoreJob_SUPERSEDED, pb.RestoreJob_INTERRUPTED:
		return fsm.ErrNotStaged
	}
	return fmt.Errorf("%w: %s", fsm.ErrRestoreRefused, job.Detail)
}

// Restores returns the latest restore jobs, newest first. Only the first one can be running.
func (n *Node) Restores(ctx context.Context, l Level) ([]RestoreJob, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	var nodes []RestoreProgress
	asked, _ := n.machine.RunningRestore()
	if asked.Preparing() {
		for _, m := range n.askRestore(ctx, asked.ID()) {
			nodes = append(nodes, m.RestoreProgress)
		}
	}
	rows, _ := n.machine.RestoreJobs()
	jobs := make([]RestoreJob, len(rows))
	for i, row := range rows {
		if jobs[i].RestoreJob = row; row.Preparing() && row.ID() == asked.ID() {
			jobs[i].Nodes = nodes
		}
	}
	return jobs, nil
}

// CancelRestore ends a job without restoring anything, and reports whether the job exists. Canceling a failed
// job does nothing. If the backup is already restored, the error is ErrRefused.
func (n *Node) CancelRestore(ctx context.Context, id string) (found bool, err error) {
	if err := n.reads.CatchUp(ctx); err != nil {
		return false, err
	}
	job, _, err := n.findJob(id)
	if job.Running() {
		if _, err := n.writes.WriteOne(ctx, abortRestore(id, pb.RestoreJob_CANCELED, "an admin canceled the restore")); !errors.Is(err, fsm.ErrNotStaged) {
			return true, err
		}
		job, _, err = n.findJob(id) // it has just ended
	}
	if job.GetRestored() != nil {
		return true, fmt.Errorf("%w: the backup is already restored", ErrRefused)
	}
	return err == nil, nil
}

func abortRestore(id string, failure pb.RestoreJob_Failure, detail string) *pb.Command {
	return &pb.Command{Op: &pb.Command_AbortRestore{AbortRestore: &pb.AbortRestore{Restore: id, Failure: failure, Detail: detail}}}
}
