package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/erasure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

type (
	// Compaction is the progress of [Node.Compact].
	Compaction = erasure.Compaction
	// CompactingMember is the progress of one member. Its State is waiting, working, done, failed or silent.
	CompactingMember = erasure.Member
)

// Compact erases the old text of deleted and edited links from the disks of all members now, instead of after eight
// days. It also deletes the expired links that are due, and drops the raft log up to now.
//
// Compact does not wait for the members. Call it with the index 0, and then, on any node, with the Index of its last
// result, until that is Done or a member has failed. The start is refused with ErrRefused unless every member answers.
func (n *Node) Compact(ctx context.Context, index uint64) (Compaction, error) {
	compactor := erasure.Compactor{
		Local:         n.eraser,
		Client:        n.client,
		ReachLeader:   func(ctx context.Context) error { return n.CatchUp(ctx, Linearizable) },
		DeleteExpired: n.DeleteDueLinks,
	}
	return compactor.Step(ctx, index)
}

// answerCompact starts a compaction for the node at which an admin has asked for it.
func (n *Node) answerCompact(_ context.Context, _ mux.Identity, r *clusterpb.CompactRequest) (*clusterpb.Erasure, error) {
	return n.eraser.Request(r.Index), nil
}

func (n *Node) newEraser() *erasure.Eraser {
	return erasure.NewEraser(erasure.Config{
		Self:     raft.ServerID(n.cfg.NodeID),
		Dir:      n.dir,
		Logs:     n.logs,
		Snapshot: n.Snapshot,
		Writes:   n.writes,
		Peers:    n.peers,
		Now:      n.cfg.Now,
		Log:      n.log,
	})
}
