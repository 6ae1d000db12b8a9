package cluster

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/metrics"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftmetrics"
)

// UnansweredKeys returns how many keys this node has requested from leaders whose answers were
// lost. It is an upper bound of the keys lost this way. KeyspaceStats.Lost may not include
// them.
func (n *Node) UnansweredKeys() uint64 { return n.router.Unanswered() }

// BridgeRaftMetrics registers the measurements of hashicorp/raft and raft-boltdb. These
// libraries report to a single receiver per process, the last one set. So call it before Open,
// and only in a process that runs one node.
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
	}
}
