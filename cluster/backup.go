package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/restore"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Backup writes a backup of everything acknowledged so far. It works on any node. ctx limits
// only the wait for this node to catch up; to cancel the writing, make w fail.
//
// A node whose recovery has kept damaged rows returns ErrRefused, because reading them would stop it.
func (n *Node) Backup(ctx context.Context, w io.Writer) error {
	if damage := n.dir.Damage(); errors.Is(damage, store.ErrDamagedRows) {
		return fmt.Errorf("%w: a backup would stop this node: %v", ErrRefused, damage)
	}
	if err := n.reads.AwaitFormed(ctx); err != nil {
		return err
	}
	if err := n.reads.CatchUp(ctx); err != nil {
		return err
	}

	_, err := n.machine.WriteBackup(w, n.cfg.Now().UnixMilli())
	return err
}

// Floors are positions below which no key is issued after a restore or a recovery, because keys
// may have been issued there that this cluster does not know of. Its fields are:
//
//	Named   []*pb.Floor  the floors of single key spaces
//	Others  uint64       the floor of all other key spaces; 0 if unset
//	Auto    bool         replaces Others: assume that at most a billion keys were issued,
//	                     or a tenth of a smaller key space
type Floors = fsm.Floors

// FloorCost is what a restore or a recovery costs a key space. Its fields are:
//
//	Keyspace   string  the name of the key space
//	Burned     uint64  the keys that are given up in its last tier (its longest keys)
//	Left       uint64  the keys that remain in that tier
//	Ends       bool    it has keys now, but none afterwards, and cannot grow
//	GrowsTo    uint32  the key length with which it continues, if that is a new one
//	GrownLeft  uint64  the keys that are left in the new tier
type FloorCost = fsm.FloorCost

// BackupHeader describes a backup. Its fields are:
//
//	ClusterId      string          the cluster of which it is a backup
//	Index, Term    uint64          the last log entry that it includes
//	Time           int64           when it was written, in Unix milliseconds
//	Links          uint64          the number of links that are not deleted
//	Keyspaces      []*pb.Keyspace  the key spaces, without their secrets
//	Barred         []string        the ids of the nodes that may not join
//
// The other fields are copies of those in [pb.ClusterState]: Clock (int64), NextLease (uint64),
// NextKeyspace (uint32), Version (uint32), DomainLinks (uint64), ExpiredKept (int64), UrlsIndexed
// (bool), IndexUrlsFrom (string) and Recoveries ([]*pb.Recovery).
type BackupHeader = pb.BackupHeader

// InspectBackup reads the header of a backup file. It does not check the rest.
func InspectBackup(r io.Reader) (*BackupHeader, error) { return fsm.InspectBackup(r) }

// VerifyBackup reads a whole backup file and checks everything there is to check.
// The error is fsm.ErrBackup, or the reader's.
func VerifyBackup(r io.Reader) (fsm.Backup, error) { return fsm.VerifyBackup(r) }

// RestoreRequest says how to restore. Its fields are:
//
//	Floors          Floors  positions below which no key is issued afterwards; a backup of
//	                        another cluster needs one for each key space
//	IdempotencyKey  string  if set, it makes the restore safe to retry
//	Owner           string  the caller's name; each owner has its own idempotency keys
type RestoreRequest = restore.Request

// RestoreResult is what a restore did. Its fields are:
//
//	Backup    *BackupHeader  the header of the backup
//	Restored  *pb.Restored   what was restored
//	Index     uint64         the log index of the restore
//	Replayed  bool           this is the answer of an earlier restore with the same
//	                         idempotency key
type RestoreResult = restore.Result

// RestoreJob is a restore that is running or has ended. Its fields are:
//
//	RestoreJob  fsm.RestoreJob     embedded: the job as the log records it, with methods
//	                               such as ID and Running
//	Nodes       []RestoreProgress  the progress of all members, while the job is preparing
type RestoreJob = restore.Job

// RestoreProgress is how far a member has prepared a restore. Its fields are:
//
//	Node     string  the member's id
//	Percent  int     an estimate; 100 only if the member is ready to switch
//	Problem  string  why the member does not prepare, or ""
type RestoreProgress = restore.Progress

// StartedRestore is the answer of StartRestore: a job, or a result. Its fields are:
//
//	Job     RestoreJob      the job that was recorded, if Result is nil
//	Result  *RestoreResult  set if no job was needed: an earlier restore with the idempotency
//	                        key has succeeded, or not all nodes support jobs yet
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
func (n *Node) Restores(ctx context.Context, level Level) ([]RestoreJob, error) {
	if err := n.CatchUp(ctx, level); err != nil {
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
