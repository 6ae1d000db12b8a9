package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/datadir"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// upload is a verified backup on the disk of this node. There is one at a time.
type upload struct {
	*datadir.Spool
	header *pb.BackupHeader
	floors Floors
	key    *pb.IdempotencyKey // may be nil
	job    string             // set once the job has begun
	node   *Node

	repeated bool // an earlier request started the job, so it may complete without this upload
}

func (u *upload) close() {
	u.node.attending.Store(nil)
	u.Remove()
	u.node.restoring.Unlock()
}

// lockUpload admits one upload at a time. It waits for the previous one unless its job is running, because the
// upload of a job that has just ended may still be writing a part.
func (n *Node) lockUpload(ctx context.Context) error {
	wait := 5 * time.Second
	running, _ := n.machine.RunningRestore()
	if job := n.attending.Load(); job != nil && *job == running.ID() {
		wait = 0
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if n.restoring.Lock(ctx) != nil {
		return fmt.Errorf("%w: a restore is under way through this node; see `kgs snapshot status`", ErrRefused)
	}
	return nil
}

// receiveBackup stores and verifies a backup. The caller must close the upload.
func (n *Node) receiveBackup(ctx context.Context, r io.Reader, request RestoreRequest) (*upload, error) {
	if err := n.lockUpload(ctx); err != nil {
		return nil, err
	}
	u := &upload{floors: request.Floors, node: n, Spool: n.dir.NewSpool()}
	backup, err := u.Fill(r)
	if err == nil {
		err = n.mayRestore(ctx, backup.Header, request.Floors, u.Size())
	}
	if err != nil {
		u.close()
		return nil, err
	}
	u.header, u.key = backup.Header, n.restoreKey(backup, request)
	return u, nil
}

// restoreKey returns the idempotency key of a restore, or nil.
func (n *Node) restoreKey(backup fsm.Backup, request RestoreRequest) *pb.IdempotencyKey {
	if request.IdempotencyKey == "" {
		return nil
	}
	print := binary.BigEndian.AppendUint64(bytes.Clone(backup.SHA256[:]), request.Floors.Others)
	for _, f := range request.Floors.Named {
		print = binary.BigEndian.AppendUint64(append(print, f.Keyspace...), f.Position)
	}
	if request.Floors.Auto {
		print = append(print, "auto"...)
	}
	sum := sha256.Sum256(print)
	key := &pb.IdempotencyKey{Key: request.IdempotencyKey, Fingerprint: sum[:16]}
	if request.Owner != "" && n.machine.Version() >= 3 { // older nodes do not add the owner to a retry
		key.Key += "\x01" + request.Owner
	}
	return key
}

// mayRestore returns an error if the restore is certain to fail.
func (n *Node) mayRestore(ctx context.Context, h *pb.BackupHeader, floors Floors, size int64) error {
	ctx, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()
	if err := n.reads.AwaitFormed(ctx); err != nil {
		return err
	}
	if err := n.reads.CatchUp(ctx); err != nil { // the backup may be newer than what this node has applied
		return err
	}
	if err := n.machine.MayRestore(h, floors); err != nil {
		return err
	}
	return n.dir.Disk.RoomFor(restoreRoom * size)
}
