package cluster

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/metrics"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftmetrics"
)

// UnansweredKeys returns how many keys this node has requested from a leader without getting an answer. These keys
// may be wasted: if the leader did hand them out and only its answer got lost, no client ever receives them. The
// result is an upper bound for that waste. The leader cannot know that its answer got lost, so KeyspaceStats.Lost
// may not include these keys.
func (n *Node) UnansweredKeys() uint64 { return n.router.Unanswered() }

// BridgeRaftMetrics registers the metrics of hashicorp/raft and raft-boltdb with a Prometheus registry. These
// libraries send their metrics to one global receiver per process, which this function replaces. So call it
// before Open, and only in a process that runs one node.
func BridgeRaftMetrics(registry prometheus.Registerer) error {
	return raftmetrics.Register(registry)
}

// metricSources returns the parts of the node from which its metrics are read.
func (n *Node) metricSources() metrics.Sources {
	return metrics.Sources{
		Dir:        n.dir,
		Raft:       n.raft,
		Client:     n.client,
		Peers:      n.peers,
		Router:     n.router,
		Leadership: n.leadership,
		Issuer:     n.issuer,
		Proposer:   n.proposer,
		Reads:      n.reads,
		Members:    n.members,
		Tokens:     n.tokens,
		Clock:      n.clock,
		Health:     n.health,
		Delays:     n.delays,
		Divergence: n.divergence,
		Lifecycle:  n.lifecycle,
		Seeds:      n.seeds,
		Eraser:     n.eraser,
	}
}
