// Package delays warns about the usual causes of needless elections: a slow disk, late heartbeats, and a
// process that gets no CPU time. It only observes, and never changes what raft does.
package delays

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// The causes of a delay, as labels of the metric.
const (
	disk      = "disk"
	heartbeat = "heartbeat"
	cpu       = "cpu"
)

var warnings = map[string]string{
	disk:      "slow write to the raft log; use a faster or less busy disk, or raise --heartbeat and --election",
	heartbeat: "late answer to a heartbeat; check the network and the peer's disk and CPU, or raise --heartbeat and --election",
	cpu:       "this process was paused or got no CPU time; check its CPU limit, swapping and the host's load, or raise --heartbeat and --election",
}

// minLimit keeps Run cheap if the heartbeat timeout is short.
const minLimit = 250 * time.Millisecond

// Monitor counts and logs delays. It is safe for concurrent use.
type Monitor struct {
	Counts *prometheus.CounterVec

	limit  time.Duration
	log    hclog.Logger
	warned pace.Messages // by cause
}

// New returns a monitor of delays that exceed half of raft's heartbeat timeout, so that it warns before they
// cause an election.
func New(heartbeatTimeout time.Duration, log hclog.Logger) *Monitor {
	m := &Monitor{limit: max(heartbeatTimeout/2, minLimit), log: log}
	m.Counts = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kgs_delays_total",
		Help: "Delays of more than half of --heartbeat: writes to the raft log (disk), answers to this leader's heartbeats (heartbeat), pauses of this process (cpu).",
	}, []string{"cause"})
	for cause := range warnings {
		m.Counts.WithLabelValues(cause)
	}
	return m
}

func (m *Monitor) report(cause string, took time.Duration, args ...any) {
	m.Counts.WithLabelValues(cause).Inc()
	if m.warned.Allow(cause) {
		m.log.Warn(warnings[cause], append(args, "delay", took.Round(time.Millisecond), "limit", m.limit)...)
	}
}

// Run detects pauses of the process until ctx ends, by measuring how late a timer fires. It sleeps for the
// limit, so it notices every pause of twice that length, and some shorter ones.
func (m *Monitor) Run(ctx context.Context) { m.run(ctx, time.After) }

func (m *Monitor) run(ctx context.Context, after func(time.Duration) <-chan time.Time) {
	for {
		start := time.Now()
		select {
		case <-after(m.limit):
		case <-ctx.Done():
			return
		}
		if late := time.Since(start) - m.limit; late > m.limit {
			m.report(cpu, late)
		}
	}
}

// Log returns a log whose writes m times.
func (m *Monitor) Log(log raft.LogStore) raft.LogStore { return timedLog{log, m} }

type timedLog struct {
	raft.LogStore
	monitor *Monitor
}

func (l timedLog) StoreLogs(entries []*raft.Log) error {
	start := time.Now()
	err := l.LogStore.StoreLogs(entries)
	if took := time.Since(start); took > l.monitor.limit {
		l.monitor.report(disk, took, "entries", len(entries))
	}
	return err
}

// Transport returns a transport whose heartbeats m times.
func (m *Monitor) Transport(t *raftnet.Transport) raft.Transport { return timedTransport{t, m} }

// timedTransport embeds the concrete type to keep the optional interfaces that raft looks for.
type timedTransport struct {
	*raftnet.Transport
	monitor *Monitor
}

var (
	_ raft.WithPreVote = timedTransport{}
	_ raft.WithClose   = timedTransport{}
)

// AppendEntries ignores heartbeats that fail, because raft logs those itself.
func (t timedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, r *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if !raftnet.IsHeartbeat(r) {
		return t.Transport.AppendEntries(id, target, r, resp)
	}
	start := time.Now()
	err := t.Transport.AppendEntries(id, target, r, resp)
	if took := time.Since(start); err == nil && took > t.monitor.limit {
		t.monitor.report(heartbeat, took, "peer", id)
	}
	return err
}
