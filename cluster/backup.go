package cluster

import (
	"context"
	"io"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/restore"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Backup writes a backup of everything acknowledged so far. It works on any node. ctx limits
// only the wait for this node to catch up; to cancel the writing, make w fail.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	if err := n.reads.AwaitFormed(ctx); err != nil {
		return err
	}
	if err := n.reads.CatchUp(ctx); err != nil {
		return err
	}
	_, err := n.machine.WriteBackup(w, n.cfg.Now().UnixMilli())
	return err
}

// Floors are those of package fsm.
type Floors = fsm.Floors

// FloorCost is that of package fsm.
type FloorCost = fsm.FloorCost

// BackupHeader describes a backup.
type BackupHeader = pb.BackupHeader

// InspectBackup reads the header of a backup file. It does not check the rest.
func InspectBackup(r io.Reader) (*BackupHeader, error) { return fsm.InspectBackup(r) }

// VerifyBackup reads a whole backup file and checks everything there is to check.
// The error is fsm.ErrBackup, or the reader's.
func VerifyBackup(r io.Reader) (fsm.Backup, error) { return fsm.VerifyBackup(r) }

// RestoreRequest says how to restore. Its Floors are positions below which no key is issued
// afterwards; a backup of another cluster needs one for each key space. An IdempotencyKey makes
// the restore safe to retry, and belongs to the Owner.
type RestoreRequest = restore.Request

// RestoreResult is what a restore did: the header of the Backup, what was Restored, at which
// log Index, and whether the answer is Replayed.
type RestoreResult = restore.Result

// RestoreJob is a restore that is running or has ended. While it is preparing, Nodes has the
// progress of all members.
type RestoreJob = restore.Job

// RestoreProgress is how far a member has prepared a restore.
type RestoreProgress = restore.Progress

// StartedRestore is the answer of StartRestore: a Job, or the Result if no job was needed.
type StartedRestore = restore.Started

// RestoreBackup restores a backup into the running cluster, as package fsm describes. It reads and
// verifies the whole backup first. After an error, the cluster is unchanged, unless the outcome is
// unknown. It works on any node, even if the leader changes in the meantime. If ctx ends before the
// leader has decided to switch, the job fails; Restores tells the outcome.
func (n *Node) RestoreBackup(ctx context.Context, r io.Reader, request RestoreRequest) (RestoreResult, error) {
	return n.restores.Restore(ctx, r, request)
}

// StartRestore is RestoreBackup, but returns as soon as the backup is verified and a job is
// recorded. This node then stages the backup. If it stops before that is complete, the job
// fails, unless the request is repeated in time with the same idempotency key. Afterwards the
// job does not depend on any single node.
func (n *Node) StartRestore(ctx context.Context, r io.Reader, request RestoreRequest) (StartedRestore, error) {
	return n.restores.Start(ctx, r, request)
}

// Restores returns the latest restore jobs, newest first. Only the first one can be running.
func (n *Node) Restores(ctx context.Context, l Level) ([]RestoreJob, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	return n.restores.Jobs(ctx), nil
}

// CancelRestore ends a job without restoring anything, and reports whether the job exists.
// Canceling a failed job does nothing. If the backup is already restored, the error is
// ErrRefused.
func (n *Node) CancelRestore(ctx context.Context, id string) (found bool, err error) {
	return n.restores.Cancel(ctx, id)
}
