package restore

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// restoreAtOnce restores without a job, while some nodes do not support jobs. Writes wait until
// every node has rewritten its state.
func (r *Runner) restoreAtOnce(ctx context.Context, u *upload) (Result, error) {
	op := &pb.RestoreBackup{
		Restore:   identity.RandomID(),
		Floor:     u.floors.Others,
		Floors:    u.floors.Named,
		AutoFloor: u.floors.Auto,
	}

	for ; int64(op.Parts)*backupPart < u.Size(); op.Parts++ {
		data, err := u.Part(op.Parts, backupPart)
		if err == nil {
			part := &pb.StageBackup{Restore: op.Restore, Part: op.Parts, Data: data}
			_, err = r.writeWithin(ctx, stageTimeout, &pb.Command{Op: &pb.Command_StageBackup{StageBackup: part}})
		}
		if err != nil {
			return Result{}, fmt.Errorf("%w (nothing was restored)", asNotApplied(err))
		}
	}

	restored, err := r.writeWithin(ctx, restoreTimeout, &pb.Command{Idempotency: u.key, Op: &pb.Command_RestoreBackup{RestoreBackup: op}})
	if err != nil {
		return Result{}, err
	}

	done := Result{Backup: u.header, Restored: restored.Restored, Index: restored.Index, Replayed: restored.Replayed}
	r.cfg.Log.Info("a backup is restored", "backup", u.header.Index, "index", done.Index,
		"links", done.Restored.Links, "links_lost", done.Restored.LinksLost, "adopted", done.Restored.Adopted)
	return done, nil
}
