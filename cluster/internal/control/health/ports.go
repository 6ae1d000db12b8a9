package health

import (
	"context"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

const (
	dialInterval = 2 * time.Second
	closedAfter  = 4 // failed dials in a row; a lost packet, or a pause of this process, costs only one
)

// Ports finds the members whose cluster port is closed: they answer over an existing connection, but new
// connections to them fail. A stateful firewall can cause that. The cluster still works until a node restarts, so
// Ports only reports a closed port. The report has no effect on readiness, requests or leadership.
//
// Every 2 s, a node opens a new TCP connection to each member that answers its calls. The port counts as closed
// after four failures in a row, which takes up to 10 s, and as open again after one success. While a voter finds a
// member's port closed, the cluster's status shows that member as unhealthy. Failed connections from a read replica
// do not make the member unhealthy.
//
// Package lifecycle opens new connections too, for its handshakes with the members, but those cannot replace this
// check. An idle cluster makes no such handshakes, and a handshake also fails if the member is merely busy.
type Ports struct {
	Self   raft.ServerID
	Peers  *peers.Poller
	Client *rpc.Client
	Mux    *mux.Mux
	Log    hclog.Logger

	Stopping func() bool

	mu      sync.Mutex
	failing map[raft.Server]failedDials
}

// failedDials are the dials in a row that have failed while the member was answering.
type failedDials struct {
	count int
	cause string // of the last one
}

// Run dials the members until ctx ends.
func (p *Ports) Run(ctx context.Context) {
	for range pace.Ticks(ctx, dialInterval) {
		if p.Stopping() { // a dial cannot be canceled, so one to a silent member would delay the stop
			return
		}

		members := p.connected()

		p.mu.Lock()
		maps.DeleteFunc(p.failing, func(s raft.Server, _ failedDials) bool { return !slices.Contains(members, s) })
		p.mu.Unlock()

		var dials sync.WaitGroup
		for _, s := range members {
			dials.Go(func() { p.dial(ctx, s) })
		}
		dials.Wait()
	}
}

// connected returns the members to which this node has a connection. The others are down, or
// cut off, or this node does not need them.
func (p *Ports) connected() []raft.Server {
	members, _ := p.Peers.Servers(func(s raft.Server) bool { // none if the node is stopping
		return s.ID != p.Self && p.Client.IsConnected(peers.Target(s))
	})
	return members
}

func (p *Ports) dial(ctx context.Context, s raft.Server) {
	err := p.Mux.CheckPort(peers.Target(s))
	if err == nil {
		p.noteSuccess(s)
		return
	}

	// A member that is stopping may already have lost its name in the DNS.
	member := p.Peers.Ask(ctx, s)
	if member.Err == nil && !member.Status.Stopping {
		p.noteFailure(s, err)
	}
}

func (p *Ports) noteSuccess(s raft.Server) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.failing[s].count >= closedAfter {
		p.Log.Info("a member's cluster port is open again", "node", s.ID, "address", s.Address)
	}
	delete(p.failing, s)
}

func (p *Ports) noteFailure(s raft.Server, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	failed := p.failing[s]
	failed.count++
	failed.cause = strings.ToValidUTF8(peers.Cause(err), "?") // protobuf encodes only UTF-8

	if p.failing == nil {
		p.failing = map[raft.Server]failedDials{}
	}
	p.failing[s] = failed

	if failed.count == closedAfter {
		p.Log.Warn("new connections to a member's cluster port fail; check the firewalls before you restart a node",
			"node", s.ID, "address", s.Address, "reason", failed.cause)
	}
}

// Closed returns the members whose port is closed to this node, each with the cause.
func (p *Ports) Closed() map[raft.Server]string {
	p.mu.Lock()
	defer p.mu.Unlock()

	closed := map[raft.Server]string{}
	for s, failed := range p.failing {
		if failed.count >= closedAfter {
			closed[s] = failed.cause
		}
	}
	return closed
}

// publicList returns Check.ClosedPorts. Anybody may read that, so it names no hosts.
func (p *Ports) publicList() string {
	var list []string
	for s := range p.Closed() {
		_, port, _ := net.SplitHostPort(string(s.Address))
		list = append(list, string(s.ID)+"="+port)
	}

	slices.Sort(list)
	return strings.Join(list, ",")
}

var closedPortMetric = prometheus.NewDesc("kgs_peer_port_closed",
	"1 while new connections to another member's cluster address fail, although it answers over an old one.",
	[]string{"peer"}, nil)

// Describe implements prometheus.Collector.
func (p *Ports) Describe(descs chan<- *prometheus.Desc) { descs <- closedPortMetric }

// Collect implements prometheus.Collector.
func (p *Ports) Collect(metrics chan<- prometheus.Metric) {
	closed := p.Closed()
	others, _ := p.Peers.Servers(func(s raft.Server) bool { return s.ID != p.Self })
	for _, s := range others {
		var value float64
		if _, isClosed := closed[s]; isClosed {
			value = 1
		}
		metrics <- prometheus.MustNewConstMetric(closedPortMetric, prometheus.GaugeValue, value, string(s.Address))
	}
}
