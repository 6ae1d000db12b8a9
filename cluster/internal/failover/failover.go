// Package failover starts an election as soon as the leader's process has died. It remembers closed connections
// and the result of its last probe, and only reads the log.
//
// A process that dies closes its connections and its port. A stalled machine or a lossy network closes
// neither. So followers can use a long timeout for a silent leader, and still replace a dead one
// immediately.
//
// When the leader's connection closes, a follower probes the leader's port and asks the other voters to do
// the same. It starts an election only if a majority of all voters finds the leader gone, so a firewall
// between two nodes cannot depose a healthy leader. The voter with the longest log goes first. The others
// follow in turn if it does not win.
package failover

import (
	"cmp"
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

const (
	probeTimeout  = 200 * time.Millisecond // how long to probe the leader's port
	probeRetry    = 5 * time.Millisecond
	askTimeout    = 2 * probeTimeout       // how long to wait for the other voters' probes
	stragglerWait = 20 * time.Millisecond  // how long to wait for more answers once a majority agrees
	turnDelay     = 100 * time.Millisecond // delay between two candidates
	evidenceAge   = 5 * time.Second        // how long a closed connection counts as evidence
)

// Disconnects records when each peer last closed a connection. Create it with NewDisconnects.
type Disconnects struct {
	wake chan struct{}
	mu   sync.Mutex
	last map[string]time.Time
}

// NewDisconnects returns an empty record.
func NewDisconnects() *Disconnects {
	return &Disconnects{wake: make(chan struct{}, 1), last: map[string]time.Time{}}
}

// Note records that the node with this id has closed a connection.
func (c *Disconnects) Note(id string) {
	c.mu.Lock()
	c.last[id] = time.Now()
	c.mu.Unlock()
	pace.Wake(c.wake)
}

func (c *Disconnects) recently(id string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.last[id]) < evidenceAge
}

// Config is what a Detector needs of its node.
type Config struct {
	Node        string // its id
	Disconnects *Disconnects
	Router      *forward.Router
	Peers       *peers.Poller
	Client      *rpc.Client
	Dial        func(addr string, timeout time.Duration) (net.Conn, error)
	Raft        *raft.Raft
	Logs        raft.LogStore
	Log         hclog.Logger

	AppliedTerm      func() uint64              // of the last entry in the state
	AvoidsLeadership func() bool                // whether another node should be elected if possible
	ElectNow         func(context.Context) bool // starts an election, and reports whether it did
}

// Detector finds out, together with the other voters, whether the leader has died.
type Detector struct {
	cfg Config

	mu   sync.Mutex
	said *clusterpb.GoneResponse // the last verdict that the leader is gone, with its term and time
	term uint64
	at   time.Time
}

// New returns the detector of a node.
func New(cfg Config) *Detector { return &Detector{cfg: cfg} }

// Run checks whether the leader has died whenever it closes a connection.
func (d *Detector) Run(ctx context.Context) {
	stood := uint64(0) // the last term handled: a dying leader closes several connections
	for {
		select {
		case <-d.cfg.Disconnects.wake:
			leader := d.cfg.Router.Current()
			if leader.Term > stood && leader.ID != d.cfg.Node && d.cfg.Disconnects.recently(leader.ID) && d.isGone(ctx, leader) && d.campaign(ctx, leader) {
				stood = leader.Term
			}
		case <-ctx.Done():
			return
		}
	}
}

// isGone reports whether the leader's process has ended. The leader must have closed a connection to this
// node. In addition, its port must refuse connections, or belong to a restarted process that does not
// lead. The port alone is no proof: a firewall or a DNS failure blocks new connections while the existing
// ones keep working.
func (d *Detector) isGone(ctx context.Context, leader forward.Ref) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	for ; ctx.Err() == nil; await.Sleep(ctx, probeRetry) {
		if !d.cfg.Disconnects.recently(leader.ID) { // no connection has closed yet
			continue
		}
		conn, err := d.cfg.Dial(leader.Addr, probeTimeout)
		if err != nil {
			return true // a timeout counts too: a container's address vanishes with its process
		}
		conn.Close()
		if status, err := d.cfg.Peers.StatusAt(ctx, mux.At(leader.ID, leader.Addr)); err == nil {
			return !status.Leading && status.Leader != leader.ID
		}
	}
	return false
}

// survivor is a voter other than the leader, with the result of its probe.
type survivor struct {
	id     string
	answer *clusterpb.GoneResponse
}

// campaign waits for this node's turn and starts an election, if a majority finds the leader gone. It
// reports whether it started one.
func (d *Detector) campaign(ctx context.Context, leader forward.Ref) bool {
	servers, err := d.cfg.Peers.Servers(peers.IsVoter)
	if err != nil {
		return false
	}
	if !slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == d.cfg.Node }) {
		return false
	}
	answers := make(chan survivor, len(servers))
	answers <- survivor{d.cfg.Node, d.verdict(leader, true)}
	asking, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	waiting := 1
	for _, s := range servers {
		if id := string(s.ID); id != d.cfg.Node && id != leader.ID {
			waiting++
			go func() {
				answer := &clusterpb.GoneResponse{}
				if peers.Call(asking, d.cfg.Client, peers.Target(s), peers.MethodGone, &clusterpb.GoneRequest{Leader: leader.ID}, answer) != nil {
					answer.Gone = false // unreachable, or an older version without this method
				}
				answers <- survivor{id, answer}
			}()
		}
	}
	agree := agreeing(answers, waiting, len(servers)/2+1)
	if len(agree) <= len(servers)/2 {
		return false
	}
	turn, fit := d.turnAmong(agree)
	if !fit {
		return false
	}
	patience := time.Duration(turn) * turnDelay
	for now := leader; ; now = d.cfg.Router.Current() {
		await.Sleep(now.Context(), patience)
		if now.Context().Err() == nil {
			d.cfg.Log.Info("the leader's process is gone: standing for election", "leader", leader.ID, "term", leader.Term)
			electing, cancel := context.WithTimeout(now.Context(), askTimeout) // raft's main loop may have other work
			defer cancel()
			return d.cfg.ElectNow(electing)
		}
		if ctx.Err() != nil || d.cfg.Router.Current().ID != "" {
			return false
		}
		patience = time.Duration(max(turn, 1)) * turnDelay // another node is a candidate, but may fail
	}
}

// agreeing collects up to waiting answers, and returns the voters that find the leader gone. Once they are
// a majority, it still waits briefly for the rest: two nodes with different sets of answers might both go
// first.
func agreeing(answers <-chan survivor, waiting, majority int) (agree []survivor) {
	var enough <-chan time.Time
	for ; waiting > 0; waiting-- {
		select {
		case s := <-answers:
			if s.answer.Gone {
				agree = append(agree, s)
			}
		case <-enough:
			return agree
		}
		if len(agree) == majority && enough == nil {
			enough = time.After(stragglerWait)
		}
	}
	return agree
}

// turnAmong returns how many voters go before this node, and whether this node is fit to lead.
func (d *Detector) turnAmong(agree []survivor) (turn int, fit bool) {
	agree = slices.DeleteFunc(agree, func(s survivor) bool { return !s.answer.Fit })
	slices.SortFunc(agree, func(a, b survivor) int {
		return cmp.Or(cmp.Compare(b.answer.LastTerm, a.answer.LastTerm), cmp.Compare(b.answer.LastLog, a.answer.LastLog), cmp.Compare(a.id, b.id))
	})
	turn = slices.IndexFunc(agree, func(s survivor) bool { return s.id == d.cfg.Node })
	return turn, turn >= 0
}

// verdict returns this node's answer to a GoneRequest. Once the leader is gone, every caller gets the
// same answer, although entries may still arrive in the log. Otherwise two voters could rank the
// candidates differently and split the vote.
func (d *Detector) verdict(leader forward.Ref, gone bool) *clusterpb.GoneResponse {
	d.mu.Lock()
	defer d.mu.Unlock()
	if gone && d.term == leader.Term && time.Since(d.at) < evidenceAge {
		return d.said
	}
	answer := &clusterpb.GoneResponse{Gone: gone, LastLog: d.cfg.Raft.LastIndex(), Fit: !d.cfg.AvoidsLeadership()}
	var last raft.Log
	if err := d.cfg.Logs.GetLog(answer.LastLog, &last); err == nil {
		answer.LastTerm = last.Term
	} else { // the log is empty after a snapshot
		answer.LastTerm = d.cfg.AppliedTerm()
	}
	if gone {
		d.said, d.term, d.at = answer, leader.Term, time.Now()
	}
	return answer
}

// Answer probes the leader for another voter.
func (d *Detector) Answer(ctx context.Context, _ mux.Identity, r *clusterpb.GoneRequest) (*clusterpb.GoneResponse, error) {
	leader := d.cfg.Router.Current()
	return d.verdict(leader, leader.ID == r.Leader && leader.ID != d.cfg.Node && d.isGone(ctx, leader)), nil
}
