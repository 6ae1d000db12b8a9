package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"

	"github.com/kgs-cluster/kgs/cluster/internal/mux"
)

// A member that is removed while it serves would owe its clients answers that it
// can never give: what it acknowledges it must have applied, and nobody sends it
// the log any more. So the leader first asks it to end its requests, and removes it
// once it has, or after leaveTimeout.

const (
	leaveTimeout   = 3 * time.Second // for a member to end its requests
	removalTimeout = 8 * time.Second // for that member to be removed afterwards
)

// leaving is the way out of a node.
type leaving struct {
	drained chan struct{} // closed when no request is left
	close   func()
}

func newLeaving() leaving {
	drained := make(chan struct{})
	return leaving{drained, sync.OnceFunc(func() { close(drained) })}
}

// askToLeave has a member end its requests. One that does not answer needs no
// asking: it has none.
func (n *Node) askToLeave(ctx context.Context, member raft.Server) {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	err := n.call(ctx, string(member.Address), methodLeave, &clusterpb.RemoveRequest{Id: string(member.ID)}, &clusterpb.RemoveResponse{})
	if err != nil {
		n.log.Info("a member is removed without having ended its requests", "node", member.ID, "reason", err)
	}
}

// handleLeave answers once no request is left here.
func (n *Node) handleLeave(ctx context.Context, from mux.Identity, r *clusterpb.RemoveRequest) (*clusterpb.RemoveResponse, error) {
	if leader := n.leader.current().id; r.Id != n.cfg.NodeID || from.NodeID != leader {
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

// Left is for a process that was told to leave (Config.Leave) and has no request
// left. It waits until this node is removed, without whose voice the others may
// not be able to do it, and says so; nil if it is still a member. It asks the others:
// a removed node hears from no leader, but that takes it a while to notice.
func (n *Node) Left(ctx context.Context) error {
	n.leave.close()
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	for pause(ctx, leavePoll); ctx.Err() == nil; pause(ctx, leavePoll) {
		if fault := n.fault.Load(); fault != nil {
			return *fault
		}
		if err := n.unwelcome(); err != nil {
			return err
		}
	}
	return nil
}

const leavePoll = 50 * time.Millisecond

// When all nodes are stopped at once, the leader needs the others to return its buffered
// keys. So a node that closes first gives the leader a moment to say that it is being
// stopped, too, and then stays until that has left.
const (
	stoppedTogether = 100 * time.Millisecond
	outstayTimeout  = 4 * time.Second
)

func (n *Node) outstayLeader() {
	ctx, cancel := context.WithTimeout(context.Background(), outstayTimeout)
	defer cancel()
	for began := time.Now(); ctx.Err() == nil; pause(ctx, leavePoll/5) {
		leader, waited := n.leader.current(), time.Since(began) > stoppedTogether
		switch leader.id {
		case n.cfg.NodeID:
			return
		case "": // this node may not have heard of it yet
			if waited {
				return
			}
			continue
		}
		status, err := n.statusOf(ctx, leader.addr)
		if err != nil || !status.Stopping && waited {
			return
		}
	}
}
