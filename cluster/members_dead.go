package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/peers"
)

// deadTick is how often the leader probes the members if Config.RemoveDeadAfter is set. It always leaves
// at least deadVoters voters.
const (
	deadTick    = 5 * time.Second
	deadVoters  = 3
	deadTimeout = 15 * time.Second // of one removal
)

// removeDead removes members that have not answered for cfg.RemoveDeadAfter, one at a time. It counts
// failed probes instead of elapsed time, so that a new or paused leader does not remove a healthy member.
func (n *Node) removeDead(ctx context.Context) {
	missed := map[raft.ServerID]time.Duration{}
	for members := range n.peers.Watch(ctx, deadTick, peers.All) {
		voters := 0
		for _, m := range members {
			if m.Suffrage == raft.Voter {
				voters++
			}
		}
		removed := false
		for _, m := range members {
			s := m.Server
			if m.Err == nil {
				delete(missed, s.ID)
				continue
			}
			missed[s.ID] += deadTick
			if missed[s.ID] < n.cfg.RemoveDeadAfter || removed || s.Suffrage == raft.Voter && voters <= deadVoters {
				continue
			}
			if err := n.removeOneDead(ctx, s); err != nil {
				n.log.Warn("a dead node is not removed", "node", s.ID, "silent", missed[s.ID], "reason", err)
				continue
			}
			n.log.Warn("a dead node was removed", "node", s.ID, "silent", missed[s.ID])
			n.deadRemoved.Add(1)
			delete(missed, s.ID)
			removed = true
		}
	}
}

func (n *Node) removeOneDead(ctx context.Context, s raft.Server) error {
	ctx, cancel := context.WithTimeout(ctx, deadTimeout)
	defer cancel()
	return n.remove(ctx, removal{id: string(s.ID), dead: true})
}

// checkDead returns an error if the member answers again, or if too few voters would remain because
// another one was removed in the meantime.
func (n *Node) checkDead(ctx context.Context, s raft.Server, left int) error {
	if s.Suffrage == raft.Voter && left < deadVoters {
		return fmt.Errorf("%w: %d voters would remain", ErrRefused, left)
	}
	if n.peers.Ask(ctx, s).Err == nil {
		return fmt.Errorf("%w: %s answers again", ErrRefused, s.ID)
	}
	return nil
}
