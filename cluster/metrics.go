package cluster

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/raftmetrics"
	"github.com/kgs-cluster/kgs/fsm"
)

// registerMetrics registers the node's metrics, which deploy/metrics.md lists. Most are computed during a
// scrape.
func (n *Node) registerMetrics() {
	if n.cfg.Registry == nil {
		return
	}
	n.collectors = append(n.gauges(), n.counters()...)
	n.collectors = append(n.collectors, n.proposer.Collectors()...)
	n.collectors = append(n.collectors, n.lead.Collector(), n.delays.Counts,
		keyspaceCollector{n}, storeCollector{n}, peerCollector{n.client})
	n.cfg.Registry.MustRegister(n.collectors...)
}

// unregisterMetrics lets the process open the node again with the same registry.
func (n *Node) unregisterMetrics() {
	for _, c := range n.collectors {
		n.cfg.Registry.Unregister(c)
	}
}

func (n *Node) gauges() []prometheus.Collector {
	var all []prometheus.Collector
	gauge := func(name, help string, value func() float64) {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Namespace: "kgs", Name: name, Help: help}, value))
	}
	gauge("ready", "1 while this node can serve, as GET /readyz says.", func() float64 { return oneIf(n.ready()) })
	gauge("leading", "1 while this node leads and serves.", func() float64 { return oneIf(n.lead.Serves()) })
	gauge("leader_known", "1 while this node knows of a leader.", func() float64 { return oneIf(n.leader.Current().ID != "") })
	gauge("leader_contact_seconds", "Time since this node heard from the leader.", func() float64 {
		return n.reads.Silence().Seconds()
	})
	gauge("term", "Raft term.", func() float64 { return float64(n.raft.CurrentTerm()) })
	gauge("applied_index", "Index of the last log entry that readers see.", func() float64 { return float64(n.machine.Applied()) })
	gauge("commit_lag", "Committed log entries not applied yet.", func() float64 {
		return float64(int64(n.raft.CommitIndex()) - int64(n.raft.AppliedIndex()))
	})
	gauge("voters", "Voting members.", func() float64 {
		voters, _ := n.peers.Servers(peers.IsVoter)
		return float64(len(voters))
	})
	gauge("diverged", "1 once this node's state differs from the leader's: the node stops.", func() float64 {
		return oneIf(errors.Is(n.dir.Fault(), fsm.ErrDiverged))
	})
	gauge("commands_waiting", "Commands that wait for the next log entry.", func() float64 {
		return float64(n.proposer.Queued())
	})
	gauge("disk_free_bytes", "Free space of the data directory's disk that the node may use.", func() float64 { return float64(n.dir.Disk.Free()) })
	gauge("disk_reserve_bytes", "Free space below which the node takes no commands as the leader.", func() float64 { return float64(n.dir.Disk.Reserve()) })
	gauge("disk_full", "1 while the disk is too full for new commands.", func() float64 {
		full, _ := n.dir.Disk.Fullness()
		return oneIf(full != "")
	})
	gauge("log_disk_bytes", "Size of the raft log's files.", func() float64 { return float64(n.dir.LogBytes()) })
	gauge("log_entries", "Entries in the raft log. Old ones are deleted after a snapshot.", func() float64 { return float64(n.dir.LogEntries()) })
	gauge("log_stalled", "1 while the log's disk hangs or fails: this node cannot lead.", func() float64 { return oneIf(n.dir.Stall() != nil) })
	gauge("clock_ahead_seconds", "How far this node's clock is ahead of the majority's; negative if it is behind. Beyond a minute the node cannot lead.", func() float64 {
		return n.clocks.ahead().Seconds()
	})
	gauge("cluster_clock_ahead_seconds", "How far the replicated clock is ahead of the nodes', if that is more than a minute: links expire by it.", func() float64 {
		return n.clock().Ahead().Seconds()
	})
	gauge("links", "Links that are not deleted.", func() float64 {
		state, err := n.machine.State()
		if err != nil {
			return -1
		}
		return float64(state.Links)
	})
	return all
}

func (n *Node) counters() []prometheus.Collector {
	var all []prometheus.Collector
	counter := func(name, help string, labels prometheus.Labels, value func() uint64) {
		all = append(all, prometheus.NewCounterFunc(
			prometheus.CounterOpts{Namespace: "kgs", Name: name, Help: help, ConstLabels: labels},
			func() float64 { return float64(value()) }))
	}
	counter("leader_changes_total", "Times this node saw leadership move to a different node.", nil, n.leader.Changes)
	counter("keys_unanswered_total", "Upper bound of the keys that were lost with a leader's answer to this node, which then requested others.", nil, n.UnansweredKeys)
	counter("chain_checks_total", "Log entries at which this node compared its state with the leader's.", nil, n.machine.Compared)
	counter("dead_nodes_removed_total", "Members that this node, as the leader, removed because they did not answer.", nil, n.deadRemoved.Load)
	const cache, help = "link_cache_lookups_total", "Lookups in the link cache, by hit or miss."
	counter(cache, help, prometheus.Labels{"result": "hit"}, func() uint64 { hits, _ := n.machine.LinkCacheLookups(); return hits })
	counter(cache, help, prometheus.Labels{"result": "miss"}, func() uint64 { _, misses := n.machine.LinkCacheLookups(); return misses })
	return all
}

// UnansweredKeys returns how many keys this node has requested from leaders whose answers were lost. It is
// an upper bound of the keys lost this way. KeyspaceStats.Lost may not include them.
func (n *Node) UnansweredKeys() uint64 { return n.leader.Unanswered() }

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}

// BridgeRaftMetrics registers the measurements of hashicorp/raft and raft-boltdb. These
// libraries report to a single receiver per process, the last one set. So call it before Open,
// and only in a process that runs one node.
func BridgeRaftMetrics(registry prometheus.Registerer) error { return raftmetrics.Register(registry) }
