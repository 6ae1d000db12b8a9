// Package seeds notices when a node's settings name nodes of another cluster.
//
// The seeds are the addresses in the settings initial-cluster and join. An empty node uses them to find its
// cluster, but a node that already has data never moves to another cluster. For example, n1 and n2 each start
// once as a single-node cluster, and an admin then lists both in initial-cluster. They remain two separate
// clusters, which can issue the same keys.
//
// So a [Watcher] asks which node answers at each seed that is not the address of a member. The Watcher only
// reports the result, because it cannot know which cluster has the data that the admin wants to keep.
package seeds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// interval is the time between two questions to one seed.
const interval = 3 * time.Second

// Config is what a Watcher needs of its node.
type Config struct {
	// Initial has the addresses of the initial nodes, by id.
	Initial map[string]string
	Join    []string
	Lookup  mux.Lookup

	Port interface {
		Identify(addr string) (mux.Identity, error)
	}
	Lifecycle interface{ Hello() mux.Identity }
	Peers     interface {
		Servers(peers.Filter) ([]raft.Server, error)
	}
	Machine interface {
		Node(id string) (*pb.Node, error)
	}
	Log hclog.Logger
}

// Watcher knows who is at the seeds of a node. It is safe for concurrent use.
type Watcher struct {
	cfg    Config
	self   string
	tasks  sync.WaitGroup
	warned pace.Messages

	mu sync.Mutex
	// seeds is by address.
	seeds map[string]seed
}

// seed is what a Watcher knows about one address.
type seed struct {
	// id is the node of this cluster that the address stands for, or "" if that is unknown.
	id string
	// isReplica is set if that node is a read replica, which never gets a vote.
	isReplica bool
	// stranger describes the node of another cluster that answers there, or is "".
	stranger string
}

// New returns a Watcher for the node with this id and advertised address.
func New(self, address string, cfg Config) *Watcher {
	seeds := map[string]seed{}
	for _, addr := range cfg.Join {
		seeds[addr] = seed{}
	}
	for id, addr := range cfg.Initial {
		seeds[addr] = seed{id: id}
	}

	delete(seeds, address)
	return &Watcher{cfg: cfg, self: self, seeds: seeds}
}

// Start watches the seeds until ctx ends. Each has its own goroutine, so that a silent one delays
// no other.
func (w *Watcher) Start(ctx context.Context) {
	for addr, known := range w.snapshot() {
		w.tasks.Go(func() { w.watch(ctx, addr, known) })
	}
}

// Wait returns when the goroutines of Start have ended. Closing the cluster port ends their
// handshakes.
func (w *Watcher) Wait() { w.tasks.Wait() }

func (w *Watcher) watch(ctx context.Context, addr string, known seed) {
	configuredID := known.id
	for range pace.NowAndTicks(ctx, interval) {
		// An entry of initial-cluster stands for its node again once others have left the address.
		lastID := cmp.Or(configuredID, known.id)
		known = w.ask(ctx, addr)
		known.id = cmp.Or(known.id, lastID)
		known.isReplica = w.isReplica(known.id)

		w.mu.Lock()
		w.seeds[addr] = known
		w.mu.Unlock()

		if known.stranger != "" && w.warned.Allow(addr) {
			const what = "initial-cluster or join names a node of another cluster, which can issue the same keys; see 'kgs help cluster check'"
			w.cfg.Log.Warn(what, "cluster", w.cfg.Lifecycle.Hello().ClusterID, "other", known.stranger)
		}
	}
}

// ask finds out who is at addr now. The result has no id unless that is a node of this cluster.
func (w *Watcher) ask(ctx context.Context, addr string) seed {
	// A node without members has no cluster to compare with.
	members, err := w.cfg.Peers.Servers(peers.All)
	if err != nil || len(members) == 0 {
		return seed{}
	}

	// If another node answers at a member's address, the status shows that member as unhealthy.
	for _, member := range members {
		if string(member.Address) == addr {
			return seed{id: string(member.ID)}
		}
	}

	// If the name stands for several nodes, a stranger counts most, and then another voter.
	var found seed
	for _, one := range w.cfg.Lookup.Expand(ctx, addr) {
		next := w.identify(one)
		if next.stranger != "" {
			return next
		}
		if found.id == "" || found.id == w.self || w.isReplica(found.id) {
			found.id = cmp.Or(next.id, found.id)
		}
	}
	return found
}

// identify asks the node at one address who it is.
func (w *Watcher) identify(addr string) seed {
	peer, err := w.cfg.Port.Identify(addr)
	refusal, isRefused := errors.AsType[*mux.RefusedError](err)
	self := w.cfg.Lifecycle.Hello()

	switch {
	case isRefused && refusal.Alien:
		return seed{stranger: "a node of an early release at " + addr}
	case errors.Is(err, mux.ErrOtherTLS):
		return seed{stranger: "a node with other TLS settings at " + addr}
	case err != nil, peer.ClusterID == "", self.ClusterID == "":
		return seed{}
	case peer.ClusterID != self.ClusterID:
		return seed{stranger: fmt.Sprintf("%s of cluster %s at %s", peer.NodeID, peer.ClusterID, addr)}
	case peer.NodeID == self.NodeID && peer.Process != self.Process:
		// Machines from one disk image share the cluster's id, but each leads alone.
		return seed{stranger: fmt.Sprintf("a second %s at %s", peer.NodeID, addr)}
	}
	return seed{id: peer.NodeID}
}

func (w *Watcher) isReplica(id string) bool {
	row, err := w.cfg.Machine.Node(id)
	return err == nil && row.GetNonVoter() && !row.GetRemoved()
}

// OtherClusters describes the nodes of other clusters that answer at the seeds, or returns "".
func (w *Watcher) OtherClusters() string {
	var strangers []string
	for _, s := range w.snapshot() {
		if s.stranger != "" {
			strangers = append(strangers, s.stranger)
		}
	}

	slices.Sort(strangers)
	return strings.Join(strangers, ", ")
}

// ExpectsVoters reports whether the settings name any node besides this one and read replicas.
func (w *Watcher) ExpectsVoters() bool {
	for _, s := range w.snapshot() {
		if s.id != w.self && !s.isReplica {
			return true
		}
	}
	return false
}

func (w *Watcher) snapshot() map[string]seed {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.seeds)
}
