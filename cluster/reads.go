package cluster

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/reads"
)

// catchUp waits until this node's state is as fresh as the level requires.
func (n *Node) catchUp(ctx context.Context, l Level) error {
	if l == Local {
		return n.progress.AwaitStart(ctx)
	}
	return n.reads.CatchUp(ctx)
}

// Age returns how far this node's state may lag: it contains every change that was acknowledged longer ago. leading
// reports whether this node is the leader. Age does not allocate, because every redirect calls it.
func (n *Node) Age() (age time.Duration, leading bool) { return n.reads.Age() }

func (n *Node) readsConfig() reads.Config {
	return reads.Config{
		Node: n.cfg.NodeID, Started: n.started, Heartbeat: n.cfg.Heartbeat,
		Machine: n.machine, Raft: n.raft, Futures: n.futures, Logs: n.dir.Logs, Transport: n.transport, Servers: n.servers,
		Leader: n.lead, Router: n.leader, Progress: n.progress,
	}
}

// ageAtStart estimates the age of the state from the timestamp of the last applied entry. If that is far in the
// future, the age is unknown, like that of an empty state.
func (n *Node) ageAtStart() time.Duration {
	clock := n.clusterClock()
	if clock.Cluster.IsZero() || clock.Ahead() != 0 {
		clock.Cluster = time.UnixMilli(0)
	}
	return max(0, clock.Nodes.Sub(clock.Cluster))
}
