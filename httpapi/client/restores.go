package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// The states of a RestoreJob.
const (
	RestoreCopying   = "copying"   // the node that received the backup copies it to the others
	RestorePreparing = "preparing" // each node builds the new state beside the current one
	RestoreDone      = "done"
	RestoreFailed    = "failed" // nothing was restored
)

const (
	restoresPath = "/v1/cluster/restores"
	// WaitRestore asks at intervals that grow from minRestorePoll to maxRestorePoll.
	minRestorePoll = 10 * time.Millisecond
	maxRestorePoll = 500 * time.Millisecond
	// restoreOutage is how long WaitRestore keeps asking a cluster that does not answer.
	restoreOutage = 5 * time.Minute
	// abandonTimeout limits the attempt of Restore to cancel its job.
	abandonTimeout = 2 * time.Second
	// maxRestoreJobs limits the jobs that one Restore starts.
	maxRestoreJobs = 3
)

// RestoreJob is a restore that is running or has ended.
type RestoreJob struct {
	ID          string        `json:"id"`
	State       string        `json:"state"` // such as RestoreDone
	StartedAt   time.Time     `json:"started_at,omitzero"`
	EndedAt     time.Time     `json:"ended_at,omitzero"`
	Backup      BackupOrigin  `json:"backup"`
	Bytes       int64         `json:"bytes"` // size of the backup
	CopiedBytes int64         `json:"copied_bytes"`
	Nodes       []RestoreNode `json:"nodes,omitempty"`  // in RestorePreparing
	Result      *Restored     `json:"result,omitempty"` // in RestoreDone
	// Reason is set in RestoreFailed: interrupted, canceled, superseded, refused, not_prepared
	// or revoked.
	Reason string `json:"reason,omitempty"`
	Detail string `json:"detail,omitempty"` // explains Reason
}

// RestoreNode is how far a node has prepared a restore.
type RestoreNode struct {
	ID      string `json:"id"`
	Percent int    `json:"percent"` // an estimate; 100 only if the node is ready
	Problem string `json:"problem,omitempty"`
}

// Ended reports whether the job is done or has failed.
func (j RestoreJob) Ended() bool { return j.Result != nil || j.State == RestoreFailed }

// Err returns an *Error with CodeNotRestored if the job has failed, otherwise nil.
func (j RestoreJob) Err() error {
	if j.State != RestoreFailed {
		return nil
	}
	return &Error{
		Status: http.StatusConflict,
		Code:   CodeNotRestored,
		Title:  "The backup was not restored; nothing changed",
		Detail: j.Detail,
	}
}

// WithRestoreProgress makes Restore and WaitRestore call report with the job whenever they have
// asked for it.
func WithRestoreProgress(report func(RestoreJob)) Option {
	return func(o *options) { o.restoreProgress = report }
}

func (o options) report(job RestoreJob) {
	if o.restoreProgress != nil {
		o.restoreProgress(job)
	}
}

// StartRestore is like [Client.Restore], but returns as soon as a node has received the backup. Pass the ID of the
// returned job to [Client.WaitRestore] to wait for the rest of the work.
//
// In two cases the restore is already done when StartRestore returns, and the job has no ID:
//   - A restore with the same idempotency key succeeded earlier.
//   - Some nodes run an older release, which cannot run a restore as a job.
func (c *Client) StartRestore(ctx context.Context, file io.ReaderAt, size int64, floor uint64, opts ...Option) (job RestoreJob, err error) {
	o := optionsOf(opts)
	if floor > 0 {
		o.floors = append(o.floors, strconv.FormatUint(floor, 10))
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	got, err := c.begin(ctx, &call{
		method:         http.MethodPut,
		path:           snapshotPath,
		query:          url.Values{"floor": o.floors},
		body:           file,
		size:           size,
		idempotencyKey: keyOrNew(o.idempotencyKey),
		alone:          true,
		bulky:          true,
		hold:           batchTimeout,
		endless:        true,
		async:          true,
		result:         &job,
	}).whole()
	if err != nil {
		return job, err
	}
	if got.status == http.StatusAccepted {
		return decodeRestoreJob(got)
	}

	done := &Restored{Meta: got.meta()}
	err = got.decode(done)
	return RestoreJob{State: RestoreDone, Backup: done.Backup, Bytes: size, CopiedBytes: size, Result: done}, err
}

func decodeRestoreJob(got *answer) (job RestoreJob, err error) {
	err = got.decode(&job)
	if job.Result != nil {
		job.Result.Meta = Meta{Node: got.meta().Node, Index: job.Result.Index}
	}
	return job, err
}

// RestoreJob returns a job. The error has CodeRestoreNotFound if it is not among the latest 16.
func (c *Client) RestoreJob(ctx context.Context, id string, opts ...Option) (RestoreJob, error) {
	got, err := c.get(ctx, restoresPath+"/"+url.PathEscape(id), nil, opts, new(RestoreJob))
	if err != nil {
		return RestoreJob{}, err
	}
	return decodeRestoreJob(got)
}

// RestoreJobs returns the latest 16 jobs, newest first. Only the first one can be running.
func (c *Client) RestoreJobs(ctx context.Context, opts ...Option) ([]RestoreJob, error) {
	list, err := read[struct {
		Restores []RestoreJob `json:"restores"`
	}](ctx, c, restoresPath, nil, opts)
	return list.Restores, err
}

// WaitRestore waits until the restore job with this id has ended, and returns the job; [RestoreJob.Err] tells whether
// the restore failed. WaitRestore keeps waiting through outages of up to five minutes. If WaitRestore itself returns an
// error, the job may still be running.
func (c *Client) WaitRestore(ctx context.Context, id string, opts ...Option) (RestoreJob, error) {
	for wait, heard := minRestorePoll, time.Now(); ; wait = min(2*wait, maxRestorePoll) {
		job, err := c.RestoreJob(ctx, id)
		switch {
		case err == nil:
			heard = time.Now()
			optionsOf(opts).report(job)
			if job.Ended() {
				return job, nil
			}
		case isFinal(err), time.Since(heard) > restoreOutage:
			return RestoreJob{}, err
		}

		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return RestoreJob{}, fmt.Errorf("waiting for restore %s: %w", id, ctx.Err())
		}
	}
}

// CancelRestore ends a job without restoring anything. The error has CodeRefused if the job is
// already done.
func (c *Client) CancelRestore(ctx context.Context, id string) error {
	_, err := c.mutate(ctx, http.MethodDelete, restoresPath+"/"+url.PathEscape(id), nil, nil, nil)
	return err
}
