package cluster

import (
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/metrics"
	"github.com/kgs-cluster/kgs/cluster/internal/raftmetrics"
)

// UnansweredKeys returns how many keys this node has requested from leaders whose answers were lost. It is
// an upper bound of the keys lost this way. KeyspaceStats.Lost may not include them.
func (n *Node) UnansweredKeys() uint64 { return n.leader.Unanswered() }

// BridgeRaftMetrics registers the measurements of hashicorp/raft and raft-boltdb. These
// libraries report to a single receiver per process, the last one set. So call it before Open,
// and only in a process that runs one node.
func BridgeRaftMetrics(registry prometheus.Registerer) error { return raftmetrics.Register(registry) }

func (n *Node) metricSources() metrics.Sources {
	return metrics.Sources{
		Dir: n.dir, Raft: n.raft, Client: n.client, Peers: n.peers, Router: n.leader, Term: n.lead, Proposer: n.proposer,
		Reads: n.reads, Members: n.members, Clock: n.clock, Delays: n.delays, Divergence: n.divergence, Now: n.cfg.Now,
		Ready:             func() bool { return !slices.ContainsFunc(n.Ready(), func(c Check) bool { return !c.OK }) },
		ClusterClockAhead: func() time.Duration { return n.clusterClock().Ahead() },
		Keyspaces:         n.keyspaceMetrics,
	}
}

func (n *Node) keyspaceMetrics() (spaces []metrics.Keyspace) {
	rows, err := n.machine.Keyspaces()
	if err != nil {
		return nil
	}
	buffers := map[string]keybuf.Stats{}
	for space, b := range n.keys.Buffers() {
		buffers[space] = b.Stats()
	}
	for _, s := range n.allStats(rows, buffers) {
		spaces = append(spaces, metrics.Keyspace{
			Name: s.Name, Length: s.Length, Grows: s.Grows, Size: s.Size, Unused: s.Unused, Used: s.Used,
			Lost: s.Lost, Regained: s.Regained, Exhausted: s.Exhausted, Buffer: buffers[s.Name], Codes: s.Codes,
		})
	}
	return spaces
}
