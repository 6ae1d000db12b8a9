package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Resumed is the result of [Node.Resume] and [Node.ResumeRolledBack].
type Resumed struct {
	WasPaused bool
	Restored  *pb.Restored // what a rollback has burned; nil after Resume
	Index     uint64       // as in Outcome
	Replayed  bool         // as in Outcome
}

// Resume ends the pause that a cluster enters after a long downtime; see Config.MaxDowntime. Call it on any node,
// but only once an admin has confirmed that no disk was rolled back to a snapshot. Resume discards no keys, and
// does nothing if the cluster is not paused. idem may be nil.
func (n *Node) Resume(ctx context.Context, idem *pb.IdempotencyKey) (Resumed, error) {
	resumed, err := n.resume(ctx, idem, &pb.ResumeCluster{})

	// A cluster that does not know the command is never paused.
	if errors.Is(err, ErrUpgrade) {
		return Resumed{}, nil
	}
	return resumed, err
}

// ResumeRolledBack tells the cluster that the disks of all nodes were rolled back to snapshots. The cluster has
// then forgotten which keys it issued after the snapshots, so it takes the same precautions as after a recovery:
//
//   - In every key space, it marks a number of further keys (the margin) as used, because it may have issued them.
//   - It suspends small key spaces and the redemption of voucher codes, until an admin resumes them.
//
// Unlike in a recovery, all members stay and keep running. If the cluster is paused after a long downtime (see
// Config.MaxDowntime), ResumeRolledBack ends that pause. It also works without a pause.
//
// Pass floors if the cluster may have issued more keys than the margin covers. A floor is a position (key number),
// and the cluster skips all keys below it. Otherwise floors may be empty. idem may be nil.
//
// The error is ErrRefused unless every member answers and follows the leader, because an absent node may have newer
// data.
func (n *Node) ResumeRolledBack(ctx context.Context, floors Floors, idem *pb.IdempotencyKey) (Resumed, error) {
	if err := n.catchUpIfInitialized(ctx, Linearizable); err != nil {
		return Resumed{}, err
	}
	rows, err := n.machine.Keyspaces()
	if err != nil {
		return Resumed{}, err
	}

	// The floors of a retry were accepted at the first attempt.
	if err := floors.Fit(rows); err != nil && !n.Remembers(idem.GetKey()) {
		return Resumed{}, fmt.Errorf("%w: %v", ErrRefused, err)
	}

	return n.resume(ctx, idem, &pb.ResumeCluster{
		RolledBack: true,
		Floor:      floors.Others,
		Floors:     floors.Named,
		Jumps:      n.issuer.Jumps(),
	})
}

func (n *Node) resume(ctx context.Context, idem *pb.IdempotencyKey, op *pb.ResumeCluster) (Resumed, error) {
	result, err := n.write(ctx, idem, &pb.Command{Op: &pb.Command_ResumeCluster{ResumeCluster: op}}).Get()
	if err != nil {
		return Resumed{}, err
	}

	return Resumed{
		WasPaused: result.Count > 0,
		Restored:  result.Restored,
		Index:     result.Index,
		Replayed:  result.Replayed,
	}, nil
}
