package health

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
	slowDisk      = "disk"
	lateHeartbeat = "heartbeat"
	noCPU         = "cpu"
)

var delayWarnings = map[string]string{
	slowDisk:      "slow write to the raft log; use a faster or less busy disk, or raise --heartbeat and --election",
	lateHeartbeat: "late answer to a heartbeat; check the network and the peer's disk and CPU, or raise --heartbeat and --election",
	noCPU:         "this process was paused or got no CPU time; check its CPU limit, swapping and the host's load, or raise --heartbeat and --election",
}

// minDelayLimit keeps Run cheap if the heartbeat timeout is short.
const minDelayLimit = 250 * time.Millisecond

// Delays counts and logs the usual causes of needless elections: a slow disk, late heartbeats,
// and a process that gets no CPU time. It only observes, and never changes what raft does. It
// is safe for concurrent use.
type Delays struct {
	Counts *prometheus.CounterVec

	limit  time.Duration
	log    hclog.Logger
	warned pace.Messages // by cause
}

// NewDelays returns a monitor of delays that exceed half of raft's heartbeat timeout, so that
// it warns before they cause an election.
func NewDelays(heartbeatTimeout time.Duration, log hclog.Logger) *Delays {
	d := &Delays{limit: max(heartbeatTimeout/2, minDelayLimit), log: log}
	d.Counts = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "kgs_delays_total",
		Help: "Delays of more than half of --heartbeat: writes to the raft log (disk), answers to this leader's heartbeats (heartbeat), pauses of this process (cpu).",
	}, []string{"cause"})
	for cause := range delayWarnings {
		d.Counts.WithLabelValues(cause)
	}
	return d
}

func (d *Delays) report(cause string, took time.Duration, args ...any) {
	d.Counts.WithLabelValues(cause).Inc()
	if d.warned.Allow(cause) {
		d.log.Warn(delayWarnings[cause], append(args, "delay", took.Round(time.Millisecond), "limit", d.limit)...)
	}
}

// Run detects pauses of the process until ctx ends, by measuring how late a timer fires. It
// sleeps for the limit, so it notices every pause of twice that length, and some shorter ones.
func (d *Delays) Run(ctx context.Context) { d.run(ctx, time.After) }

func (d *Delays) run(ctx context.Context, after func(time.Duration) <-chan time.Time) {
	for {
		start := time.Now()
		select {
		case <-after(d.limit):
		case <-ctx.Done():
			return
		}
		if late := time.Since(start) - d.limit; late > d.limit {
			d.report(noCPU, late)
		}
	}
}

// NoteWrite reports a write of so many entries to raft's log, if it took too long.
func (d *Delays) NoteWrite(took time.Duration, entries int) {
	if took > d.limit {
		d.report(slowDisk, took, "entries", entries)
	}
}

// Transport returns a transport whose heartbeats d times.
func (d *Delays) Transport(t *raftnet.Transport) raft.Transport { return watchedTransport{t, d} }

// watchedTransport embeds the concrete type to keep the optional interfaces that raft looks for.
type watchedTransport struct {
	*raftnet.Transport
	delays *Delays
}

var (
	_ raft.WithPreVote = watchedTransport{}
	_ raft.WithClose   = watchedTransport{}
)

// AppendEntries passes the request on, and reports a heartbeat whose answer came late. It does not report a
// heartbeat that failed, because the transport logs repeated failures. Nor does it report a heartbeat that had to
// open a connection, as after a restart or a leadership transfer, because connecting takes several round trips.
func (t watchedTransport) AppendEntries(id raft.ServerID, target raft.ServerAddress, r *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if !raftnet.IsHeartbeat(r) {
		return t.Transport.AppendEntries(id, target, r, resp)
	}
	start := time.Now()
	err := t.Transport.AppendEntries(id, target, r, resp)
	if took := time.Since(start); err == nil && took > t.delays.limit && !t.HasConnectedSince(id, target, start) {
		t.delays.report(lateHeartbeat, took, "peer", id)
	}
	return err
}
