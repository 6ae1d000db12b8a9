package health

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	callOften   = time.Second     // the leader, and voters that have not answered
	callRarely  = 3 * time.Second // the other voters
	brokenAfter = 3               // calls in a row without an answer; a pause of this process costs only one
)

var errOtherProcess = errors.New("another process answers with the leader's id; stop that process")

// Reachability finds out which voters this node can reach with RPCs. Raft's own traffic only shows that the leader
// reaches its followers. But a follower must also reach the leader, to forward requests, and must reach the other
// followers, for the next election.
type Reachability struct {
	Self      raft.ServerID
	Heartbeat time.Duration // raft's heartbeat timeout
	Peers     *peers.Poller
	Client    *rpc.Client
	Router    *forward.Router
	Transport *raftnet.Transport
	Log       hclog.Logger

	mu     sync.Mutex
	probes map[raft.ServerID]*probe
}

// probe is the result of the last call to a voter.
type probe struct {
	peers.Member
	missed  int       // calls in a row
	since   time.Time // when the first of those began
	term    uint64    // the last one in which the voter led
	calling bool
	logged  bool // the log says that it is broken
}

// Run calls the voters until ctx ends.
func (r *Reachability) Run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()

	for ctx.Err() == nil {
		leader := r.Router.Current()
		voters, _ := r.Peers.Servers(peers.IsVoter) // none if the node is stopping
		votes := slices.ContainsFunc(voters, func(s raft.Server) bool { return s.ID == r.Self })
		r.mu.Lock()
		known := r.probes
		r.probes = map[raft.ServerID]*probe{}
		for _, s := range voters {
			needed := leader.ID == "" || leader.ID == string(s.ID)
			if s.ID == r.Self || !votes && !needed {
				continue
			}

			to := known[s.ID]
			if to == nil || to.Server != s {
				to = &probe{Member: peers.Member{Server: s}}
			}
			if leader.ID == string(s.ID) && to.term != leader.Term { // it may have been down until just now
				to.term, to.missed = leader.Term, 0
			}

			r.probes[s.ID] = to
			if !to.calling && (needed || !follows(to.Member, leader) || time.Since(to.Asked) >= callRarely) {
				to.calling = true
				calls.Go(func() { r.call(ctx, s, to, leader) })
			}
		}

		r.mu.Unlock()
		cancelable.Sleep(leader.Context(), callOften)
	}
}

// follows reports whether the member was a healthy follower of the leader.
func follows(m peers.Member, leader forward.Ref) bool {
	return m.Status != nil &&
		m.Problem() == nil &&
		leader.ID != "" &&
		m.Status.Leader == leader.ID &&
		string(m.ID) != leader.ID
}

func (r *Reachability) call(ctx context.Context, s raft.Server, to *probe, leader forward.Ref) {
	m := r.Peers.Ask(ctx, s)

	// The leader's heartbeats arrive on other connections, so they say nothing about who answers calls.
	// A leader's term never goes back.
	if m.Err == nil && string(s.ID) == leader.ID && m.Status.Term < leader.Term {
		m.Status, m.Err = nil, errOtherProcess
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	to.Member, to.calling = m, false
	if m.Err != nil {
		to.missed++
		if to.missed == 1 {
			to.since = m.Asked
		}
		if !to.logged && ctx.Err() == nil && time.Since(to.since) >= pace.RestartTime && r.isBroken(to) {
			to.logged = true
			r.Log.Warn("cannot call a voter; if it runs, check the network and the firewalls", "node", s.ID, "reason", m.Err)
		}
		return
	}

	if to.logged {
		to.logged = false
		r.Log.Info("a voter answers again", "node", s.ID)
	}
	to.missed = 0
	r.Transport.RoundTrips.Observe(s.ID, m.Answered.Sub(m.Asked))
	if follows(m, leader) && leader.ID != string(r.Self) {
		r.Transport.Connect(s)
	}
}

// Broken returns why this node cannot call a voter, by id.
func (r *Reachability) Broken() map[string]error {
	r.mu.Lock()
	defer r.mu.Unlock()
	broken, leader := map[string]error{}, r.Router.Current()
	for id, to := range r.probes {
		if string(id) == leader.ID && to.term != leader.Term {
			continue // it has just been elected, and Run is about to reset its count
		}
		if r.isBroken(to) {
			broken[string(id)] = to.Err
		}
	}
	return broken
}

// isBroken reports whether a voter has been silent for too long. The caller holds mu.
func (r *Reachability) isBroken(to *probe) bool {
	limit := patience(r.Heartbeat)
	if to.missed < brokenAfter || time.Since(to.since) < limit {
		return false
	}
	// On a busy connection, these calls time out behind others that succeed.
	return to.Err == errOtherProcess || !r.Client.HeardWithin(peers.Target(to.Server), limit)
}

// Uncallable reports whether a majority of the voters says that it cannot call this one.
func (r *Reachability) Uncallable() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	count := 0
	for _, to := range r.probes {
		if slices.Contains(to.Status.GetCannotCall(), string(r.Self)) {
			count++
		}
	}
	return count > (len(r.probes)+1)/2
}

// SlowestWrite returns the latest write of the slowest voter that the cluster counts on, or 0 if
// none has a slow disk.
func (r *Reachability) SlowestWrite() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()

	var slowest time.Duration
	for _, to := range r.probes {
		if to.Status.GetSlowDisk() && to.WriteTime() <= tooSlow {
			slowest = max(slowest, to.WriteTime())
		}
	}
	return slowest
}

// LeftOut reports whether the cluster may be working without this node: a voter has a leader,
// or refuses it.
func (r *Reachability) LeftOut() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, to := range r.probes {
		if to.Status.GetLeader() != "" || errors.As(to.Err, new(*mux.RefusedError)) || mux.IsTLSMismatch(to.Err) {
			return true
		}
	}
	return false
}
