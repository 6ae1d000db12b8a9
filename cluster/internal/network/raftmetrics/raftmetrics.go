// Package raftmetrics exports the measurements of hashicorp/raft and raft-boltdb as Prometheus
// metrics. It has a fixed list of them, and drops all others.
package raftmetrics

import (
	"strings"
	"sync"
	"time"

	metrics "github.com/hashicorp/go-metrics/compat"
	"github.com/prometheus/client_golang/prometheus"
)

type metric struct {
	upstream string // the name in raft, with dots
	name     string // the name in Prometheus
	kind     kind
	help     string
}

type kind int

const (
	counterKind kind = iota
	gaugeKind
	secondsKind // a histogram of durations that raft measures with its timers
	millisKind  // a histogram in seconds of a measurement in milliseconds
	countKind   // a histogram of whole numbers
)

// exported lists the measurements that tell an admin something that no other metric does.
// Others are dropped, so that an upgrade of raft does not add hundreds of metrics.
var exported = []metric{
	{"raft.apply", "raft_apply_total", counterKind, "Entries proposed."},
	{"raft.barrier", "raft_barrier_total", counterKind, "Barriers proposed."},
	{"raft.state.follower", "raft_state_follower_total", counterKind, "Times this node became a follower."},
	{"raft.state.candidate", "raft_state_candidate_total", counterKind, "Elections this node began."},
	{"raft.state.leader", "raft_state_leader_total", counterKind, "Elections this node won."},
	{"raft.transition.heartbeat_timeout", "raft_transition_heartbeat_timeout_total", counterKind, "Times this node did not hear from its leader for too long."},
	{"raft.transition.leader_lease_timeout", "raft_transition_leader_lease_timeout_total", counterKind, "Times this leader stepped down because it did not hear from a majority."},
	{"raft.replication.appendEntries.logs", "raft_replication_append_entries_logs_total", counterKind, "Entries sent to a peer."},

	{"raft.thread.main.saturation", "raft_thread_main_saturation_ratio", gaugeKind, "Share of the time that raft's main loop is busy. Near 1 it is the bottleneck."},
	{"raft.thread.fsm.saturation", "raft_thread_fsm_saturation_ratio", gaugeKind, "Share of the time spent applying entries. Near 1 this is the bottleneck."},

	{"raft.commitTime", "raft_commit_time_seconds", secondsKind, "On the leader, time from the proposal of an entry to its commit."},
	{"raft.leader.dispatchLog", "raft_leader_dispatch_log_seconds", secondsKind, "On the leader, duration of a write to its own log."},
	{"raft.leader.lastContact", "raft_leader_last_contact_seconds", millisKind, "On the leader, time since a follower last answered, observed at each check of the leader lease."},
	{"raft.fsm.applyBatch", "raft_fsm_apply_batch_seconds", secondsKind, "Duration of applying a batch of committed entries."},
	{"raft.fsm.applyBatchNum", "raft_fsm_apply_batch_num", countKind, "Committed entries in a batch."},
	{"raft.fsm.enqueue", "raft_fsm_enqueue_seconds", secondsKind, "Time that committed entries wait for earlier ones to be applied."},
	{"raft.fsm.restore", "raft_fsm_restore_seconds", secondsKind, "Duration of restoring another node's snapshot."},
	{"raft.rpc.appendEntries", "raft_rpc_append_entries_seconds", secondsKind, "On a follower, duration of handling entries from the leader."},
	{"raft.rpc.appendEntries.storeLogs", "raft_rpc_append_entries_store_logs_seconds", secondsKind, "On a follower, duration of writing the leader's entries to its log."},
	{"raft.rpc.installSnapshot", "raft_rpc_install_snapshot_seconds", secondsKind, "Duration of receiving and installing another node's snapshot."},
	{"raft.candidate.electSelf", "raft_candidate_elect_self_seconds", secondsKind, "Duration of requesting a vote from a peer, including this node's disk writes."},
	{"raft.snapshot.takeSnapshot", "raft_snapshot_take_snapshot_seconds", secondsKind, "Duration of taking a snapshot, including the truncation of the log."},
	{"raft.snapshot.persist", "raft_snapshot_persist_seconds", secondsKind, "Duration of flushing the state for a snapshot."},
	{"raft.compactLogs", "raft_compact_logs_seconds", secondsKind, "Duration of truncating the log after a snapshot."},
	{"raft.replication.roundTrip", "raft_replication_append_entries_rpc_seconds", secondsKind, "Duration of sending entries to a peer, including its answer."},
	{"raft.replication.heartbeat", "raft_replication_heartbeat_seconds", secondsKind, "Duration of a heartbeat to a peer, including its answer."},
	{"raft.replication.installSnapshot", "raft_replication_install_snapshot_seconds", secondsKind, "Duration of sending a snapshot to a lagging peer."},
	{"raft.boltdb.storeLogs", "raft_boltdb_store_logs_seconds", secondsKind, "Duration of a write to the log file, including fdatasync."},
}

// Buckets of the histograms.
var (
	SecondsBuckets = []float64{.0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60}
	CountBuckets   = []float64{1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024}
)

// peerLabel is the only label of these metrics. maxPeers limits its values, because members
// come and go.
const (
	peerLabel  = "peer_id"
	maxPeers   = 128
	otherPeers = "other"
)

// perPeer reports whether a metric has the label.
func perPeer(upstream string) bool { return strings.HasPrefix(upstream, "raft.replication.") }

// Register registers the metrics and directs raft's measurements to them. There is one receiver
// of measurements per process, the last one set.
func Register(registry prometheus.Registerer) error {
	sink := newSink()
	for _, m := range sink.targets {
		if err := registry.Register(m.Collector); err != nil {
			return err
		}
	}
	// With this configuration, names have no prefix and timers report seconds.
	_, err := metrics.NewGlobal(&metrics.Config{TimerGranularity: time.Second, FilterDefault: true}, sink)
	return err
}

// ObserveAppend records the round trip of an append that was sent at start. Raft's own measurement
// includes the time for which the transport holds its call, and misses parallel appends.
func ObserveAppend(peer string, start time.Time) {
	metrics.MeasureSinceWithLabels([]string{"raft", "replication", "roundTrip"}, start, []metrics.Label{{Name: peerLabel, Value: peer}})
}

// sink implements metrics.MetricSink. Raft calls it for each entry and heartbeat, so finding a
// metric allocates nothing.
type sink struct {
	targets map[string]target // by upstream name; read-only

	mu    sync.Mutex
	peers map[string]bool
}

// target is the Prometheus metric that receives a measurement.
type target struct {
	prometheus.Collector
	record func(value float64, labels []metrics.Label)
}

func newSink() *sink {
	s := &sink{targets: map[string]target{}, peers: map[string]bool{}}
	for _, m := range exported {
		s.targets[m.upstream] = s.newTarget(m)
	}
	return s
}

func (s *sink) newTarget(m metric) target {
	opts := prometheus.Opts{Name: m.name, Help: m.upstream + ": " + m.help}
	histogram, scale := prometheus.HistogramOpts{Name: opts.Name, Help: opts.Help, Buckets: SecondsBuckets}, 1.0
	switch m.kind {
	case millisKind:
		scale = 1e-3
	case countKind:
		histogram.Buckets = CountBuckets
	}

	switch {
	case m.kind == gaugeKind:
		g := prometheus.NewGauge(prometheus.GaugeOpts(opts))
		return target{g, func(v float64, _ []metrics.Label) { g.Set(v) }}
	case m.kind == counterKind && perPeer(m.upstream):
		c := prometheus.NewCounterVec(prometheus.CounterOpts(opts), []string{peerLabel})
		return target{c, func(v float64, labels []metrics.Label) { c.WithLabelValues(s.peer(labels)).Add(v) }}
	case m.kind == counterKind:
		c := prometheus.NewCounter(prometheus.CounterOpts(opts))
		return target{c, func(v float64, _ []metrics.Label) { c.Add(v) }}
	case perPeer(m.upstream):
		h := prometheus.NewHistogramVec(histogram, []string{peerLabel})
		return target{h, func(v float64, labels []metrics.Label) {
			h.WithLabelValues(s.peer(labels)).Observe(v * scale)
		}}
	}

	h := prometheus.NewHistogram(histogram)
	return target{h, func(v float64, _ []metrics.Label) { h.Observe(v * scale) }}
}

// take adds a value to its metric, if there is one.
func (s *sink) take(key []string, value float32, labels []metrics.Label) {
	var room [64]byte
	name := room[:0]
	for i, part := range key {
		if i > 0 {
			name = append(name, '.')
		}
		name = append(name, part...)
	}
	if t, ok := s.targets[string(name)]; ok {
		t.record(float64(value), labels)
	}
}

// peer returns the value of the peer label, or "other" once there are too many peers.
func (s *sink) peer(labels []metrics.Label) string {
	for _, label := range labels {
		if label.Name != peerLabel {
			continue
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if !s.peers[label.Value] {
			if len(s.peers) >= maxPeers {
				return otherPeers
			}
			s.peers[label.Value] = true
		}
		return label.Value
	}
	return otherPeers
}

// The methods of a metrics.MetricSink.

func (s *sink) SetGauge(key []string, value float32)    { s.take(key, value, nil) }
func (s *sink) IncrCounter(key []string, value float32) { s.take(key, value, nil) }
func (s *sink) AddSample(key []string, value float32)   { s.take(key, value, nil) }
func (s *sink) EmitKey([]string, float32)               {}
func (s *sink) SetGaugeWithLabels(key []string, value float32, labels []metrics.Label) {
	s.take(key, value, labels)
}
func (s *sink) IncrCounterWithLabels(key []string, value float32, labels []metrics.Label) {
	s.take(key, value, labels)
}
func (s *sink) AddSampleWithLabels(key []string, value float32, labels []metrics.Label) {
	s.take(key, value, labels)
}
