package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// A node acknowledges a write only after it has applied it, and a removed node receives no more entries.
// Its requests in flight would never finish. So the leader first asks the member to drain its requests,
// and removes it when it is done, or after a timeout.

// removalTimeout is how long a member that has drained its requests waits for its removal.
const removalTimeout = 8 * time.Second

// leaving signals that a node has drained its requests before its removal.
type leaving struct {
	drained chan struct{} // closed when no request is left
	close   func()
}

func newLeaving() leaving {
	drained := make(chan struct{})
	return leaving{drained, sync.OnceFunc(func() { close(drained) })}
}

// handleLeave answers once no request is left here.
func (n *Node) handleLeave(ctx context.Context, from mux.Identity, r *clusterpb.RemoveRequest) (*clusterpb.RemoveResponse, error) {
	if leader := n.leader.Current().ID; r.Id != n.cfg.NodeID || from.NodeID != leader {
		return nil, fmt.Errorf("%w: %s asks %s to leave, the leader is %q", ErrRefused, from.NodeID, r.Id, leader)
	}
	if n.cfg.Leave == nil {
		return &clusterpb.RemoveResponse{}, nil
	}
	n.log.Info("leaving the cluster")
	n.cfg.Leave()
	select {
	case <-n.leave.drained:
		return &clusterpb.RemoveResponse{}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Left reports that the process has drained its requests after Config.Leave. It then waits for the
// removal, which may need this node's vote. It returns an error that describes the removal, or nil if the
// node is still a member at the deadline. It asks the other nodes, because raft does not tell a node that
// it was removed.
func (n *Node) Left(ctx context.Context) error {
	n.leave.close()
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for await.Sleep(ctx, leavePoll); ctx.Err() == nil; await.Sleep(ctx, leavePoll) {
		if fault := n.dir.Fault(); fault != nil {
			return fault
		}
		n.life.Hurry()
	}
	return nil
}

const leavePoll = 50 * time.Millisecond

// The leader needs a majority to return its buffered keys, even when all nodes are stopped at once. So a
// follower that closes checks briefly whether the leader is stopping too, and if so, waits for it.
const (
	stoppedTogether   = 100 * time.Millisecond
	leaderStopTimeout = 4 * time.Second
)

func (n *Node) awaitLeaderStop() {
	ctx, cancel := context.WithTimeout(context.Background(), leaderStopTimeout)
	defer cancel()
	for began := time.Now(); ctx.Err() == nil; await.Sleep(ctx, leavePoll/5) {
		leader, waited := n.leader.Current(), time.Since(began) > stoppedTogether
		switch leader.ID {
		case n.cfg.NodeID:
			return
		case "": // this node may not have heard of it yet
			if waited {
				return
			}
			continue
		}
		status, err := n.peers.StatusAt(ctx, mux.At(leader.ID, leader.Addr))
		gone := err != nil && time.Since(began) > stoppedTogether // until then, a successor may turn up that stops, too
		if gone || waited && !status.GetStopping() {
			return
		}
	}
}
