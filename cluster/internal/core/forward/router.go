// Package forward takes requests to the leader, wherever it is. It owns what this node knows
// about who leads, and the queues of requests to another node. It touches neither the log nor
// the state machine.
//
// A Router gives callers the same interface for this node and for another one, and retries
// through elections. It distinguishes requests that certainly failed from those that may have
// succeeded. Requests to another node share RPCs, which the Server there answers. A request
// that must wait for keys would delay all others in its RPC. So the leader refuses it, and the
// router retries it in an RPC for its key space alone.
package forward

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Config is what a Router needs of its node.
type Config struct {
	Node       string // this node's id
	Raft       *raft.Raft
	Lease      time.Duration // raft's leader lease
	Local      Leader        // serves the requests while this node leads
	Client     *rpc.Client
	RoundTrips *pace.RoundTrips // may be nil
	Tracer     trace.Tracer     // may be nil

	// KeyspaceOfNew returns the key space in which a new link will probably wait for its key.
	// It may be nil.
	KeyspaceOfNew func(*pb.CreateLink) string
}

// Router tracks who leads, and takes requests there. It is safe for concurrent use.
type Router struct {
	ctx   context.Context // ends when the node closes
	cfg   Config
	timer await.SharedTimer

	ref       atomic.Pointer[Ref]
	last      atomic.Pointer[Ref]
	refreshed atomic.Int64 // when refresh was last called, in Unix nanoseconds

	remote *remoteLeader // the last other node that led; only refresh uses it

	changes, unanswered atomic.Uint64
}

// NewRouter returns the router of a node that closes with ctx. Run keeps it up to date.
func NewRouter(ctx context.Context, cfg Config) *Router {
	r := &Router{ctx: ctx, cfg: cfg}
	r.refresh()
	return r
}

// electionTick is the interval between refreshes while there is no leader: raft reports new
// leaders, but not new terms.
const electionTick = 50 * time.Millisecond

// Run follows raft's observations until ctx ends.
func (r *Router) Run(ctx context.Context) {
	seen := make(chan raft.Observation, 16)
	observer := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	r.cfg.Raft.RegisterObserver(observer)
	defer r.cfg.Raft.DeregisterObserver(observer)

	for {
		r.refresh()
		wait := r.cfg.Lease / 3 // only so that SinceRefresh reveals a paused process
		if r.Current().ID == "" {
			wait = min(wait, electionTick)
		}
		select {
		case <-seen:
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
	}
}

func (r *Router) refresh() {
	addr, id := r.cfg.Raft.LeaderWithID()
	term := r.cfg.Raft.CurrentTerm()
	r.refreshed.Store(time.Now().UnixNano())
	if current := r.ref.Load(); current == nil ||
		current.ID != string(id) ||
		current.Addr != string(addr) ||
		current.Term != term {
		r.set(string(id), string(addr), term)
	}
}

// set replaces the reference. Attempts at the previous leader end, and are retried.
func (r *Router) set(id, addr string, term uint64) {
	ref := &Ref{ID: id, Addr: addr, Term: term, since: time.Now()}
	if id != "" {
		ref.Leader = r.leaderAt(id, addr)
	}
	ref.ctx, ref.cancel = context.WithCancel(r.ctx)
	r.countChange(ref)
	if previous := r.ref.Swap(ref); previous != nil {
		previous.cancel()
	}
}

func (r *Router) countChange(ref *Ref) {
	if ref.ID == "" {
		return
	}
	if last := r.last.Swap(ref); last != nil && last.ID != ref.ID {
		r.changes.Add(1)
	}
}

// Last returns the newest leader that this node has known, even if it knows none now.
func (r *Router) Last() Ref { return *cmp.Or(r.last.Load(), r.ref.Load()) }

// Current returns the leader as known now.
func (r *Router) Current() Ref { return *r.ref.Load() }

// SinceRefresh returns how long ago the router last asked raft for the leader. This is at most
// a third of the lease, unless the process was paused.
func (r *Router) SinceRefresh() time.Duration { return time.Since(time.Unix(0, r.refreshed.Load())) }

// leaderAt returns the leader with this id and address. It is only called when the leader
// changes, so requests need not ask whether this node leads.
func (r *Router) leaderAt(id, addr string) Leader {
	if id == r.cfg.Node {
		return r.cfg.Local
	}
	if last := r.remote; last != nil {
		if last.id == id && last.addr == addr {
			return last
		}
		time.AfterFunc(await.MaxRequestTime, last.stop) // until then, its queues refuse the requests that still reach them
	}
	r.remote = newRemoteLeader(r, id, addr)
	return r.remote
}

// Changes returns how often another node has become the leader.
func (r *Router) Changes() uint64 { return r.changes.Load() }

// Unanswered returns how many keys this node has requested from leaders whose answers were lost.
func (r *Router) Unanswered() uint64 { return r.unanswered.Load() }
