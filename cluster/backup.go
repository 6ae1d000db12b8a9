package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Backup writes a backup of everything acknowledged so far. It works on any node. ctx limits only the wait
// for this node to catch up; to cancel the writing, make w fail.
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

// RestoreRequest says how to restore.
type RestoreRequest struct {
	// Floors are positions below which no key is issued after the restore. A backup
	// of another cluster needs one for each key space.
	Floors Floors
	// IdempotencyKey, if set, makes the restore safe to retry.
	IdempotencyKey string
	// Owner is the caller's name. Each owner has its own idempotency keys.
	Owner string
}

// Floors are those of package fsm.
type Floors = fsm.Floors

// FloorCost is that of package fsm.
type FloorCost = fsm.FloorCost

// RestoreResult is what a restore did.
type RestoreResult struct {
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
	// restoreTimeout limits the wait for the restore itself, in which a node may rewrite its state. The state
	// machine remembers request ids for much longer.
	restoreTimeout = 4 * time.Minute
	// restoreRoom is the disk space that a restore needs, as a multiple of the backup's size: for the log, the
	// staged parts and the new state.
	restoreRoom = 4
)

// RestoreBackup restores a backup into the running cluster, as package fsm describes. It reads and
// verifies the whole backup first. After an error, the cluster is unchanged, unless the outcome is
// unknown. It works on any node, even if the leader changes in the meantime. If ctx ends before the
// leader has decided to switch, the job fails; Restores tells the outcome.
func (n *Node) RestoreBackup(ctx context.Context, r io.Reader, request RestoreRequest) (RestoreResult, error) {
	u, err := n.receiveBackup(ctx, r, request)
	if err != nil {
		return RestoreResult{}, err
	}
	defer u.close()
	started, err := n.beginRestore(ctx, u, true)
	if err == nil && started.Result == nil {
		err = n.stageJob(ctx, u, stageTimeout)
	}
	if err != nil {
		return RestoreResult{}, err
	}
	if started.Result != nil {
		return *started.Result, nil
	}
	job, err := n.awaitJob(ctx, u.job)
	if err != nil {
		return RestoreResult{}, err
	}
	return RestoreResult{Backup: u.header, Restored: job.Restored, Index: job.EndIndex}, nil
}

// restoreAtOnce restores without a job, while some nodes do not support jobs. Writes wait until every node has
// rewritten its state.
func (n *Node) restoreAtOnce(ctx context.Context, u *upload) (RestoreResult, error) {
	op := &pb.RestoreBackup{Restore: randomID(), Floor: u.floors.Others, Floors: u.floors.Named, AutoFloor: u.floors.Auto}
	for ; int64(op.Parts)*backupPart < u.Size(); op.Parts++ {
		data, err := u.Part(op.Parts, backupPart)
		if err == nil {
			part := &pb.StageBackup{Restore: op.Restore, Part: op.Parts, Data: data}
			_, err = n.writeWithin(ctx, stageTimeout, &pb.Command{Op: &pb.Command_StageBackup{StageBackup: part}})
		}
		if err != nil {
			return RestoreResult{}, fmt.Errorf("%w (nothing was restored)", harmless(err))
		}
	}
	restored, err := n.writeWithin(ctx, restoreTimeout, &pb.Command{Idempotency: u.key, Op: &pb.Command_RestoreBackup{RestoreBackup: op}})
	if err != nil {
		return RestoreResult{}, err
	}
	done := RestoreResult{Backup: u.header, Restored: restored.Restored, Index: restored.Index, Replayed: restored.Replayed}
	n.log.Info("a backup is restored", "backup", u.header.Index, "index", done.Index,
		"links", done.Restored.Links, "links_lost", done.Restored.LinksLost, "adopted", done.Restored.Adopted)
	return done, nil
}

func (n *Node) writeWithin(ctx context.Context, timeout time.Duration, cmd *pb.Command) (*pb.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return n.writes.WriteOne(ctx, cmd)
}

// harmless returns the error of a command that restores nothing, even if its own outcome is unknown.
func harmless(err error) error {
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		return ErrNoLeader
	}
	return err
}

// BackupHeader describes a backup.
type BackupHeader = pb.BackupHeader

// InspectBackup reads the header of a backup file. It does not check the rest.
func InspectBackup(r io.Reader) (*BackupHeader, error) { return fsm.InspectBackup(r) }

// VerifyBackup reads a whole backup file and checks everything there is to check.
// The error is fsm.ErrBackup, or the reader's.
func VerifyBackup(r io.Reader) (fsm.Backup, error) { return fsm.VerifyBackup(r) }
