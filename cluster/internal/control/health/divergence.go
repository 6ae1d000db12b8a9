package health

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
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
)

// divergenceTTL is how long a report counts. A node that a supervisor restarts repeats it.
const divergenceTTL = 10 * time.Minute

// DivergenceConfig is what a Divergence needs of its node.
type DivergenceConfig struct {
	Self    raft.ServerID
	Client  *rpc.Client
	Peers   *peers.Poller
	Machine *fsm.Machine
	Stable  raft.StableStore
	Log     hclog.Logger
}

// Divergence reports members that have stopped because their state differs from the leader's. Such a member cannot
// report that in its own metrics, because it exits before the next scrape. So before it exits, it tells the other
// members, which report it in their metrics.
//
// If most voters stop for this reason, it is probably the leader's state that is damaged. A node that gets reports
// from most voters (normally the leader) records that on its disk, so that package recovery does not trust that
// node's state.
//
// Divergence is a prometheus.Collector, and safe for concurrent use.
type Divergence struct {
	cfg DivergenceConfig

	mu      sync.Mutex
	reports map[string]divergenceReport // by the id of a member
}

type divergenceReport struct {
	disk string
	at   time.Time
}

// NewDivergence returns the Divergence of a node.
func NewDivergence(cfg DivergenceConfig) *Divergence {
	return &Divergence{cfg: cfg, reports: map[string]divergenceReport{}}
}

// Announce tells the other members that this node has diverged. It waits for them for at most
// peers.AskTimeout.
func (d *Divergence) Announce() {
	ctx, cancel := context.WithTimeout(context.Background(), peers.AskTimeout)
	defer cancel()
	servers, _ := d.cfg.Peers.Servers(peers.All) // without them, the log and the exit code still tell
	var told sync.WaitGroup
	for _, s := range servers {
		if s.ID != d.cfg.Self {
			told.Go(func() { // a member may be down, or run a release without this method
				_ = peers.Call(ctx, d.cfg.Client, peers.Target(s), peers.MethodDiverged, &emptypb.Empty{}, &emptypb.Empty{})
			})
		}
	}
	told.Wait()
}

// Receive handles the call of Announce.
func (d *Divergence) Receive(_ context.Context, from mux.Identity, _ *emptypb.Empty) (*emptypb.Empty, error) {
	voters, _ := d.cfg.Peers.Servers(peers.IsVoter) // fails only while the node closes
	if !d.record(from, voters) {
		return &emptypb.Empty{}, nil
	}

	term, err := d.cfg.Stable.GetUint64(raftlog.CurrentTermKey)
	if err != nil {
		return nil, err
	}
	return &emptypb.Empty{}, d.cfg.Stable.SetUint64(raftlog.OutvotedKey, term)
}

// record stores the report of a member. It returns whether most voters have now reported.
func (d *Divergence) record(from mux.Identity, voters []raft.Server) (outvoted bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if from.DiskID != d.diskID(from.NodeID) {
		return false
	}

	isNew := !d.counts(from.NodeID)
	d.reports[from.NodeID] = divergenceReport{from.DiskID, time.Now()}

	stopped := 0
	for _, voter := range voters {
		if d.counts(string(voter.ID)) {
			stopped++
		}
	}
	outvoted = stopped > len(voters)/2

	if isNew {
		d.cfg.Log.Error("a node has stopped because its state differs from the leader's; its log has the details", "node", from.NodeID)
	}
	if isNew && outvoted { // with five voters, an intact follower may hear of three others before it stops
		d.cfg.Log.Error("most voters have stopped because their states differ from the leader's, so the leader is probably damaged; " +
			"stop all nodes, and run kgs cluster recover --data-dir DIR on the followers")
	}
	return outvoted
}

// HasDiverged reports whether a member has recently stopped because its state differs.
func (d *Divergence) HasDiverged(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.counts(id)
}

// counts reports whether there is a recent report of a member, and it has not been replaced since.
func (d *Divergence) counts(id string) bool {
	last, ok := d.reports[id]
	return ok && time.Since(last.at) < divergenceTTL && last.disk == d.diskID(id)
}

// diskID returns the id of a member's data directory, or "" if it is unknown.
func (d *Divergence) diskID(member string) string {
	row, _ := d.cfg.Machine.Node(member)
	return row.GetDiskId()
}

var divergedMetric = prometheus.NewDesc("kgs_peer_diverged",
	"1 for ten minutes after another member has stopped because its state differs from the leader's, or until it is removed.", []string{"peer_id"}, nil)

// Describe implements prometheus.Collector.
func (d *Divergence) Describe(ch chan<- *prometheus.Desc) { ch <- divergedMetric }

// Collect implements prometheus.Collector.
func (d *Divergence) Collect(ch chan<- prometheus.Metric) {
	servers, _ := d.cfg.Peers.Servers(peers.All) // fails only while the node closes
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, s := range servers {
		value := 0.0
		if d.counts(string(s.ID)) {
			value = 1
		}
		if s.ID != d.cfg.Self {
			ch <- prometheus.MustNewConstMetric(divergedMetric, prometheus.GaugeValue, value, string(s.ID))
		}
	}
}
