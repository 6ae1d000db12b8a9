package fakenode

import (
	"context"
	"io"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	if err := n.enter(ctx, "Backup"); err != nil {
		return err
	}
	_, err := w.Write(n.File)
	return err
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
	var idem *cluster.Idempotency
	if request.IdempotencyKey != "" {
		idem = &cluster.Idempotency{Key: request.IdempotencyKey + request.Owner}
	}
	outcome := n.once(idem, func() cluster.Outcome { return cluster.Outcome{Index: 15} })
	return cluster.RestoreResult{
		Backup: &pb.BackupHeader{ClusterId: "c-old", Index: 5, Term: 2, Time: Now.UnixMilli()},
		Restored: &pb.Restored{Adopted: true, Links: 3, LinksLost: 1, Keyspaces: []*pb.RestoredKeyspace{
			{Name: "default", Burned: 100, HighWaterMark: 120, Left: 7}, {Name: "full", Burned: 9, HighWaterMark: 9}}},
		Index: outcome.Index, Replayed: outcome.Replayed,
	}, nil
}
