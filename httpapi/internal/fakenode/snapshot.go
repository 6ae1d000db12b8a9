package fakenode

import (
	"context"
	"crypto/sha256"
	"io"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	if err := n.enter(ctx, "Backup"); err != nil {
		return err
	}
	file := n.File
	if file == nil {
		file = []byte(Backup("rows"))
	}
	_, err := w.Write(file)
	return err
}

// Backup returns a file that starts and ends like a backup. It has an empty header.
func Backup(rows string) string {
	const head = "kgsbackp\x00\x00\x00\x01\x00\x00\x00\x00"
	headSum := sha256.Sum256([]byte(head))
	file := head + string(headSum[:]) + rows
	sum := sha256.Sum256([]byte(file))
	return file + string(sum[:])
}

// RestoreBackup accepts anything as a backup from another cluster.
func (n *Node) RestoreBackup(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.RestoreResult, error) {
	file, err := io.ReadAll(r)
	if err != nil {
		return cluster.RestoreResult{}, err
	}
	if err := n.enter(ctx, "RestoreBackup", string(file), request); err != nil {
		return cluster.RestoreResult{}, err
	}

	var idem *pb.IdempotencyKey
	if request.IdempotencyKey != "" {
		idem = &pb.IdempotencyKey{Key: request.IdempotencyKey + request.Owner}
	}

	outcome := n.once(idem, func() cluster.Outcome { return cluster.Outcome{Index: 15} })
	return cluster.RestoreResult{
		Backup: &pb.BackupHeader{ClusterId: "c-old", Index: 5, Term: 2, Time: Now.UnixMilli()},
		Restored: &pb.Restored{
			Adopted:   true,
			Links:     3,
			LinksLost: 1,
			Keyspaces: []*pb.RestoredKeyspace{
				{Name: "default", Burned: 100, HighWaterMark: 120, Left: 7}, {Name: "full", Burned: 9, HighWaterMark: 9}},
		},
		Index:    outcome.Index,
		Replayed: outcome.Replayed,
	}, nil
}

// RestoreID is the id of the running restore job.
const RestoreID = "5f0c2a9be1d47308"

func restoreJob(id string) cluster.RestoreJob {
	request := &pb.BeginRestore{Restore: id, Size: 590, PartSize: 500, Backup: &pb.BackupHeader{ClusterId: "c-old"}}
	return cluster.RestoreJob{RestoreJob: fsm.RestoreJob{RestoreJob: &pb.RestoreJob{Request: request, Time: Now.UnixMilli()}}}
}

// StartRestore returns a job that is already done, unless the request is a repetition.
func (n *Node) StartRestore(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.StartedRestore, error) {
	result, err := n.RestoreBackup(ctx, r, request)
	if err != nil || result.Replayed {
		return cluster.StartedRestore{Result: &result}, err
	}
	job := restoreJob("done")
	job.Request.Backup = result.Backup
	job.Restored = result.Restored
	job.EndIndex = result.Index
	return cluster.StartedRestore{Job: job}, nil
}

// Restores returns the running job and a canceled one.
func (n *Node) Restores(ctx context.Context, l cluster.Level) ([]cluster.RestoreJob, error) {
	running, canceled := restoreJob(RestoreID), restoreJob("canceled")
	running.Staged, running.Nodes = 2, []cluster.RestoreProgress{{Node: "n1", Percent: 40}, {Node: "n2", Problem: "disk full"}}
	canceled.EndIndex = 9
	canceled.Failure = pb.RestoreJob_CANCELED
	canceled.Detail = "by an admin"
	return []cluster.RestoreJob{running, canceled}, n.enter(ctx, "Restores", l)
}

func (n *Node) CancelRestore(ctx context.Context, id string) (bool, error) {
	return id == RestoreID, n.enter(ctx, "CancelRestore", id)
}
