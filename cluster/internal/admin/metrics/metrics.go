// Package metrics defines the metrics of a node, which docs/reference/metrics.md lists. It only
// reads: most values are computed during a scrape.
package metrics

import (
	"errors"
	"slices"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/tokens"
	"github.com/kgs-cluster/kgs/cluster/internal/control/clocks"
	"github.com/kgs-cluster/kgs/cluster/internal/control/erasure"
	"github.com/kgs-cluster/kgs/cluster/internal/control/health"
	"github.com/kgs-cluster/kgs/cluster/internal/control/membership"
	"github.com/kgs-cluster/kgs/cluster/internal/control/seeds"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Sources are the parts of a node that the metrics read.
type Sources struct {
	Dir        *datadir.Dir
	Raft       *raft.Raft
	Client     *rpc.Client
	Peers      *peers.Poller
	Router     *forward.Router
	Leadership *leadership.Leadership
	Issuer     *issuer.Issuer
	Proposer   *propose.Proposer
	Reads      *reads.Reader
	Members    *membership.Manager
	Tokens     *tokens.Checker
	Clock      *clocks.Clock
	Health     *health.Monitor
	Delays     *health.Delays
	Seeds      *seeds.Watcher
	Eraser     *erasure.Eraser
	Lifecycle  interface{ OtherSide() string }

	Divergence prometheus.Collector
}

// Register registers the metrics of a node. After unregister, the process can open the node
// again with the same registry.
func Register(registry prometheus.Registerer, s Sources) (unregister func()) {
	all := slices.Concat(s.gauges(), s.counters(), s.Proposer.Collectors())
	all = append(all, s.Leadership.Collector(), s.Delays.Counts, s.Divergence, s.Health.Ports,
		keyspaceCollector{s.Dir.Machine, s.Issuer, s.Leadership.Serves, s.Clock.Now}, storeCollector{s.Dir.DB}, peerCollector{s.Client}, checkCollector{s.Health})
	registry.MustRegister(all...)
	return func() {
		for _, c := range all {
			registry.Unregister(c)
		}
	}
}

func (s Sources) gauges() []prometheus.Collector {
	var all []prometheus.Collector
	gauge := func(name, help string, value func() float64) {
		all = append(all, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Namespace: "kgs",
			Name:      name,
			Help:      help,
		}, value))
	}

	gauge("ready", "1 while this node can serve, as GET /readyz says.", func() float64 {
		return oneIf(!slices.ContainsFunc(s.Health.Ready(), func(c health.Check) bool { return !c.OK }))
	})
	gauge("uninitialized", "1 while the cluster waits for a restore or for kgs cluster init.", func() float64 {
		return oneIf(s.Dir.Machine.Uninitialized())
	})
	gauge("leading", "1 while this node leads and serves.", func() float64 { return oneIf(s.Leadership.Serves()) })
	gauge("leader_known", "1 while this node knows of a leader.", func() float64 {
		return oneIf(s.Router.Current().ID != "")
	})
	gauge("leader_contact_seconds", "Time since this node heard from the leader.", func() float64 {
		return s.Reads.Silence().Seconds()
	})
	gauge("term", "Raft term.", func() float64 { return float64(s.Raft.CurrentTerm()) })
	gauge("applied_index", "Index of the last log entry that readers see.", func() float64 {
		return float64(s.Dir.Machine.Applied())
	})
	gauge("commit_lag", "Committed log entries not applied yet.", func() float64 { return float64(s.Health.Lag()) })
	gauge("voters", "Voting members.", func() float64 {
		voters, _ := s.Peers.Servers(peers.IsVoter)
		return float64(len(voters))
	})
	gauge("diverged", "1 once this node's state differs from the leader's: the node stops.", func() float64 {
		return oneIf(errors.Is(s.Dir.Fault(), fsm.ErrDiverged))
	})
	gauge("other_side", "1 while this node meets a running node from which a recovery has parted it.", func() float64 {
		return oneIf(s.Lifecycle.OtherSide() != "")
	})
	gauge("other_cluster", "1 while a node of another cluster answers at an address in this node's initial-cluster or join.", func() float64 {
		return oneIf(s.Seeds.OtherClusters() != "")
	})
	gauge("expects_voters", "1 if this node's initial-cluster or join names a node besides itself and read replicas.", func() float64 {
		return oneIf(s.Seeds.ExpectsVoters())
	})
	gauge("commands_waiting", "Commands that wait for the next log entry.", func() float64 {
		return float64(s.Proposer.Queued())
	})
	gauge("disk_free_bytes", "Free space of the data directory's disk that the node may use.", func() float64 {
		return float64(s.Dir.Disk.Free())
	})
	gauge("disk_reserve_bytes", "Free space below which the node takes no commands as the leader.", func() float64 {
		return float64(s.Dir.Disk.Reserve())
	})
	gauge("disk_damaged", "1 if the node could not read or copy a file of its state, and no repair or check has cleared that.", func() float64 {
		return oneIf(s.Dir.Damage() != nil)
	})
	gauge("disk_full", "1 while the disk is too full for new commands.", func() float64 {
		full, _ := s.Dir.Disk.Fullness()
		return oneIf(full != "")
	})
	gauge("log_disk_bytes", "Size of the raft log's files.", func() float64 { return float64(s.Dir.LogBytes()) })
	gauge("log_entries", "Entries in the raft log. Old ones are deleted after a snapshot.", func() float64 {
		return float64(s.Dir.LogEntries())
	})
	gauge("log_stalled", "1 while the log's disk hangs or fails: this node cannot lead.", func() float64 {
		return oneIf(s.Dir.Stall() != nil)
	})
	gauge("erased_until_timestamp_seconds", "This node has erased the old text of all links that were deleted or edited before this time.", func() float64 {
		return float64(s.Eraser.Status().GetErasedUntil()) / 1000
	})
	gauge("erasure_overdue", "1 while an erasure has been due for over a day.", func() float64 {
		return oneIf(s.Eraser.Status().GetOverdueSince() != 0)
	})
	gauge("clock_ahead_seconds", "How far this node's clock is ahead of the majority's; negative if it is behind. Beyond a minute the node cannot lead.", func() float64 {
		return s.Clock.Ahead().Seconds()
	})
	gauge("cluster_clock_ahead_seconds", "How far the replicated clock is ahead of the nodes', if that is more than a minute: links expire by it.", func() float64 {
		return s.Clock.Times(s.Dir.Machine).Ahead().Seconds()
	})
	gauge("paused_since_timestamp_seconds", "While small key spaces and redemptions wait for an admin after a long downtime, when that downtime began; otherwise 0.", func() float64 {
		return float64(s.Dir.Machine.Pause().GetDownSince()) / 1000
	})
	gauge("tokens_required", "1 if this node requires tokens, because of its own setting or the cluster's.", func() float64 {
		return oneIf(s.Tokens.KnownRequired())
	})
	gauge("tokens_ending", "Long-lived tokens that are within a week of their expiry, and have no successor.", func() float64 {
		return float64(len(s.Tokens.Ending()))
	})
	gauge("link_cache_bytes", "Memory of the link cache.", func() float64 {
		return float64(s.Dir.Machine.LinkCacheBytes())
	})
	gauge("links", "Links that are not deleted.", func() float64 {
		state, err := s.Dir.Machine.State()
		if err != nil {
			return -1
		}
		return float64(state.Links)
	})
	gauge("idempotency_records", "Stored answers to requests with an idempotency key, including expired ones that are not yet deleted.", func() float64 {
		state, err := s.Dir.Machine.State()
		if err != nil {
			return -1
		}
		return float64(state.IdempotencyRecords)
	})

	journal := func(value func(*pb.VisitJournal) float64) func() float64 {
		return func() float64 {
			head, err := s.Dir.Machine.VisitJournal()
			if err != nil {
				return -1
			}
			return value(head)
		}
	}

	gauge("visit_journal_visits", "Visits in the journal. Lists, tags and webhooks do not have them yet.",
		journal(func(j *pb.VisitJournal) float64 { return float64(j.Visits) }))
	gauge("visit_journal_bytes", "Size of the journal of visits. At 128 MiB, redirects wait for it.",
		journal(func(j *pb.VisitJournal) float64 { return float64(j.Bytes) }))
	gauge("visit_journal_lag_seconds", "Age of the oldest visits in the journal.",
		journal(func(j *pb.VisitJournal) float64 { return fsm.VisitLag(j, s.Clock.Now()).Seconds() }))
	return all
}

func (s Sources) counters() []prometheus.Collector {
	var all []prometheus.Collector
	counter := func(name, help string, labels prometheus.Labels, value func() uint64) {
		all = append(all, prometheus.NewCounterFunc(
			prometheus.CounterOpts{Namespace: "kgs", Name: name, Help: help, ConstLabels: labels},
			func() float64 { return float64(value()) }))
	}

	counter("leader_changes_total", "Times this node saw leadership move to a different node.", nil, s.Router.Changes)
	counter("keys_unanswered_total", "Upper bound of the keys that were lost with a leader's answer to this node, which then requested others.", nil, s.Router.Unanswered)
	counter("chain_checks_total", "Log entries at which this node compared its state with the leader's.", nil, s.Dir.Machine.Compared)
	counter("dead_nodes_removed_total", "Members that this node, as the leader, removed because they did not answer.", nil, s.Members.DeadRemoved)
	const cache, help = "link_cache_lookups_total", "Lookups in the link cache, by hit or miss."
	counter(cache, help, prometheus.Labels{"result": "hit"}, func() uint64 {
		hits, _ := s.Dir.Machine.LinkCacheLookups()
		return hits
	})
	counter(cache, help, prometheus.Labels{"result": "miss"}, func() uint64 {
		_, misses := s.Dir.Machine.LinkCacheLookups()
		return misses
	})
	return all
}

func oneIf(holds bool) float64 {
	if holds {
		return 1
	}
	return 0
}
