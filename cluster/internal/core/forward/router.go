// Package forward sends requests to the leader, whichever node that is. It tracks who leads, and queues the
// requests for a leader on another node. It touches neither the log nor the state machine.
//
// A [Router] offers the same interface whether this node or another node leads, and retries requests across
// elections. If a request does not succeed, the router tells the caller whether it may still have taken
// effect. For example, a request that times out while it is still queued has definitely had no effect.
//
// There are two main kinds of request. Commands go into the raft log. Key requests are served from a buffer
// of keys that the leader keeps in memory.
//
// Many requests share one RPC, which the leader's [Server] answers. If the buffer runs out, a request that
// waited for more keys would delay all others in its RPC. So the leader answers such a request with "later"
// ([failure.ErrWouldWait]). The router then resends the request in a separate RPC for its key space, and
// there the leader does wait for more keys.
package forward

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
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
	Log        hclog.Logger     // may be nil

	// KeyspaceOfNew returns the key space in which a new link will probably wait for its key.
	// It may be nil.
	KeyspaceOfNew func(*pb.CreateLink) string

	// CheckReach returns an error if a request would wait in vain, because this node alone cannot
	// reach the leader. It may be nil.
	CheckReach func(context.Context) error

	// CheckElection returns an error if this node has had no leader for longer than an election
	// takes; see WithRequireLeader. It may be nil.
	CheckElection func() error
}

// Router tracks who leads, and takes requests there. It is safe for concurrent use.
type Router struct {
	ctx   context.Context // ends when the node closes
	cfg   Config
	timer await.SharedTimer

	lastContact func() time.Time // when raft last heard from a leader

	current     atomic.Pointer[Ref] // has no leader during an election
	lastKnown   atomic.Pointer[Ref] // the newest reference that had a leader, or nil
	refreshedAt atomic.Int64        // when refresh was last called, in Unix nanoseconds

	remote *remoteLeader // the last other node that led; only refresh uses it

	firstTerm  atomic.Uint64 // see FirstTerm
	changes    atomic.Uint64 // see Changes
	unanswered atomic.Uint64 // see Unanswered
}

// NewRouter returns the router of a node that closes with ctx. Run keeps it up to date.
func NewRouter(ctx context.Context, cfg Config) *Router {
	r := &Router{ctx: ctx, cfg: cfg, lastContact: cfg.Raft.LastContact}
	r.refresh()
	return r
}

// electionTick is the interval between refreshes while there is no leader: raft reports new
// leaders, but not new terms.
const electionTick = 50 * time.Millisecond

// Run keeps the router up to date until ctx ends. It asks raft for the leader whenever raft
// reports a change, and also at intervals.
func (r *Router) Run(ctx context.Context) {
	leaderChanged := make(chan raft.Observation, 16)
	const blocking = false // raft drops observations rather than wait for this goroutine
	observer := raft.NewObserver(leaderChanged, blocking, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	r.cfg.Raft.RegisterObserver(observer)
	defer r.cfg.Raft.DeregisterObserver(observer)

	for {
		r.refresh()

		// Regular refreshes let SinceRefresh reveal that this process was suspended. Without a
		// leader they also detect new terms, which raft does not report.
		interval := r.cfg.Lease / 3
		if r.Current().ID == "" {
			interval = min(interval, electionTick)
		}

		select {
		case <-leaderChanged:
		case <-time.After(interval):
		case <-ctx.Done():
			return
		}
	}
}

// refresh asks raft who leads, and replaces the current Ref if it is out of date.
func (r *Router) refresh() {
	addr, id := r.cfg.Raft.LeaderWithID()
	term := r.cfg.Raft.CurrentTerm()
	r.refreshedAt.Store(time.Now().UnixNano())

	known := r.current.Load()
	upToDate := known != nil && known.ID == string(id) && known.Addr == string(addr) && known.Term == term
	if !upToDate {
		r.set(string(id), string(addr), term)
	}
}

// set replaces the current Ref. id is "" if no leader is known. set cancels the attempts at the
// previous leader, so that Retry tries the new one.
func (r *Router) set(id, addr string, term uint64) {
	ref := &Ref{ID: id, Addr: addr, Term: term, since: time.Now()}
	if id != "" {
		ref.Leader = r.leaderAt(id, addr)
		r.firstTerm.CompareAndSwap(0, term)
	}
	ref.ctx, ref.cancel = context.WithCancel(r.ctx)

	r.countChange(ref)
	previous := r.current.Swap(ref)
	if previous != nil {
		previous.cancel()
	}

	if previous == nil || previous.ID != id {
		r.logLeader(ref)
	}
}

// logLeader logs that another node leads. A leader logs that itself, once it serves.
func (r *Router) logLeader(ref *Ref) {
	follows := ref.ID != "" && ref.ID != r.cfg.Node
	if follows && r.cfg.Log != nil {
		r.cfg.Log.Info("following", "leader", ref.ID, "term", ref.Term)
	}
}

// countChange remembers ref as the last known leader. If the previous leader was a different node, it also
// counts a change for the metric kgs_leader_changes_total. A re-election of the same node does not count.
func (r *Router) countChange(ref *Ref) {
	if ref.ID == "" {
		return
	}

	previous := r.lastKnown.Swap(ref)
	if previous != nil && previous.ID != ref.ID {
		r.changes.Add(1)
	}
}

// FirstTerm returns the first term in which this process has known a leader, or 0 if it has known none. The leaders
// of all later terms were elected while this process ran.
func (r *Router) FirstTerm() uint64 { return r.firstTerm.Load() }

// Last returns the newest leader that this node has known, even if it knows none now.
func (r *Router) Last() Ref { return *cmp.Or(r.lastKnown.Load(), r.current.Load()) }

// Current returns the leader as known now.
func (r *Router) Current() Ref { return *r.current.Load() }

// SinceRefresh returns how long ago the router last asked raft for the leader. This is at most
// a third of the lease, unless the process was paused.
func (r *Router) SinceRefresh() time.Duration {
	return time.Since(time.Unix(0, r.refreshedAt.Load()))
}

// leaderAt returns the Leader for the node with this id and address: Config.Local for this node, or a
// remoteLeader for another node. It reuses the remoteLeader until a different remote node leads. leaderAt
// runs only when the leader changes, so individual requests need not check whether this node leads.
func (r *Router) leaderAt(id, addr string) Leader {
	if id == r.cfg.Node {
		return r.cfg.Local
	}

	if previous := r.remote; previous != nil {
		if previous.id == id && previous.addr == addr {
			return previous
		}
		// Requests that began before the change may still reach the previous leader's queues, which refuse
		// them. So the queues run until all such requests have timed out.
		time.AfterFunc(await.MaxRequestTime, previous.stop)
	}
	r.remote = newRemoteLeader(r, id, addr)
	return r.remote
}

// Changes returns how often another node has become the leader.
func (r *Router) Changes() uint64 { return r.changes.Load() }

// Unanswered returns how many keys this node has requested from leaders whose answers were lost.
func (r *Router) Unanswered() uint64 { return r.unanswered.Load() }
