// Package divergence lets the other members report a node whose state differs from the leader's. That node ends
// long before the next scrape of its own metrics, so it tells them on its way out.
package divergence

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
)

// remembered is how long a report counts. A node that a supervisor restarts repeats it.
const remembered = 10 * time.Minute

// Config is what a Reporter needs of its node.
type Config struct {
	Self    raft.ServerID
	Client  *rpc.Client
	Servers func() ([]raft.Server, error)
	Disk    func(id string) string // of a member; "" if it is unknown
	Log     hclog.Logger
}

// Reporter sends and receives reports. It is a prometheus.Collector, and safe for concurrent use.
type Reporter struct {
	cfg Config

	mu      sync.Mutex
	reports map[string]report // by the id of a member
}

type report struct {
	disk string
	at   time.Time
}

// New returns the Reporter of a node.
func New(cfg Config) *Reporter { return &Reporter{cfg: cfg, reports: map[string]report{}} }

// Announce tells the other members that this node has diverged. It waits for them for at most peers.AskTimeout.
func (r *Reporter) Announce() {
	ctx, cancel := context.WithTimeout(context.Background(), peers.AskTimeout)
	defer cancel()
	servers, _ := r.cfg.Servers() // without them, the log and the exit code still tell
	var told sync.WaitGroup
	for _, s := range servers {
		if s.ID != r.cfg.Self {
			told.Go(func() { // a member may be down, or of a build without this method
				_ = peers.Call(ctx, r.cfg.Client, peers.Target(s), peers.MethodDiverged, &emptypb.Empty{}, &emptypb.Empty{})
			})
		}
	}
	told.Wait()
}

// Receive handles the call of Announce.
func (r *Reporter) Receive(_ context.Context, from mux.Identity, _ *emptypb.Empty) (*emptypb.Empty, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if from.DiskID == r.cfg.Disk(from.NodeID) {
		if !r.counts(from.NodeID) {
			r.cfg.Log.Error("a node has stopped because its state differs from the leader's; its log has the details", "node", from.NodeID)
		}
		r.reports[from.NodeID] = report{from.DiskID, time.Now()}
	}
	return &emptypb.Empty{}, nil
}

// counts reports whether there is a recent report of a member, and it has not been replaced since.
func (r *Reporter) counts(id string) bool {
	last, ok := r.reports[id]
	return ok && time.Since(last.at) < remembered && last.disk == r.cfg.Disk(id)
}

var metric = prometheus.NewDesc("kgs_peer_diverged",
	"1 for ten minutes after another member has stopped because its state differs from the leader's, or until it is removed.", []string{"peer_id"}, nil)

// Describe implements prometheus.Collector.
func (r *Reporter) Describe(ch chan<- *prometheus.Desc) { ch <- metric }

// Collect implements prometheus.Collector.
func (r *Reporter) Collect(ch chan<- prometheus.Metric) {
	servers, _ := r.cfg.Servers() // fails only while the node closes
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range servers {
		value := 0.0
		if r.counts(string(s.ID)) {
			value = 1
		}
		if s.ID != r.cfg.Self {
			ch <- prometheus.MustNewConstMetric(metric, prometheus.GaugeValue, value, string(s.ID))
		}
	}
}
