package cluster

import (
	"context"
	"fmt"
	"sync"

	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/rpc"
	"github.com/kgs-cluster/kgs/fsm"
)

// self returns what this node sends about itself on connections.
func (n *Node) self() mux.Identity {
	id := n.id.self()
	applied := n.db.Applied() // read this first: the row may be newer, but not older
	if row, err := n.machine.Node(id.NodeID); err == nil && row != nil && !row.Removed && row.DiskId == id.DiskID {
		id.MemberAt, id.MemberTerm = applied.Index, applied.Term
	}
	return id
}

// checkPeer makes the checks that every connection must pass on both sides.
func (n *Node) checkPeer(_ mux.Kind, peer mux.Identity) error {
	self := n.id.self()
	if self.ClusterID != "" && peer.ClusterID != "" && self.ClusterID != peer.ClusterID {
		return fmt.Errorf("%w: %s belongs to cluster %s, but %s to %s; give each node its own data directory, and the addresses of its own cluster",
			ErrWrongCluster, peer.NodeID, peer.ClusterID, self.NodeID, self.ClusterID)
	}
	if peer.NodeID == self.NodeID && peer.DiskID != self.DiskID {
		return fmt.Errorf("%w: two nodes have the id %s", fsm.ErrNodeConflict, self.NodeID)
	}
	row, at, err := n.member(peer.NodeID)
	if err != nil {
		return err
	}
	switch {
	case row == nil:
	case row.Removed && row.DiskId == peer.DiskID:
		readmit := ""
		if row.Barred && n.machine.TokensRequired() {
			readmit = ", and readmit it: kgs cluster readmit " + peer.NodeID
		}
		return fmt.Errorf("%w: %s was removed from cluster %s; empty its data directory and start it to bring it back%s",
			fsm.ErrNodeConflict, peer.NodeID, self.ClusterID, readmit)
	case n.isBarred(row, at, peer):
		return &unsureError{barredError(peer.NodeID)} // until it is readmitted
	case at.Before(raftlog.Position{Index: peer.MemberAt, Term: peer.MemberTerm}): // it knows more of the log
	case !row.Removed && row.DiskId != peer.DiskID:
		err := fmt.Errorf("%w: %s is a member of cluster %s with another data directory; if that directory is lost, remove %s from the cluster, then start it with an empty one",
			fsm.ErrNodeConflict, peer.NodeID, self.ClusterID, peer.NodeID)
		if !n.settling.has.Load() || !n.inTouch() { // it may have been removed in the meantime
			return &unsureError{err}
		}
		return err
	}
	if n.roster.isOldCopy(peer) {
		return fmt.Errorf("%w: %s has an old copy of its data directory, which lacks its later votes and log entries; remove %s from the cluster, then start it with an empty one",
			fsm.ErrNodeConflict, peer.NodeID, peer.NodeID)
	}
	return nil
}

// agreed adopts the cluster id of an initial node that opens a raft connection, if this node has none yet.
// It ignores other peers, such as the leader of a cluster to which this host used to belong.
func (n *Node) agreed(kind mux.Kind, peer mux.Identity) error {
	if kind == mux.Raft && n.id.self().ClusterID == "" && peer.ClusterID != "" && n.cfg.InitialCluster[peer.NodeID] != "" {
		return n.id.adopt(peer.ClusterID)
	}
	return nil
}

// unsureError is a refusal by a node that has not caught up yet or is cut off.
type unsureError struct{ error }

func (e *unsureError) Unwrap() error { return e.error }
func (e *unsureError) Unsure() bool  { return true } // see mux.Config.Check

// A removed node may keep using its open connections, for example after a pause. So the leader repeats the
// handshake's check for each request. Raft itself ignores candidates that are not members. The removed
// node then finds no leader, reconnects, and learns the reason; see watchRemoval.

// maxCachedPeers limits the size of a peerCheckCache.
const maxCachedPeers = 1024

// peerCheckCache caches the result of checkPeer for each peer until the state's revision changes.
type peerCheckCache struct {
	mu       sync.RWMutex
	revision uint64 // of the state, see fsm.Machine.Revision
	refusals map[mux.Identity]error
}

// ask returns the cached result for the peer, or calls check.
func (v *peerCheckCache) ask(revision uint64, from mux.Identity, check func() error) error {
	v.mu.RLock()
	refusal, known := v.refusals[from]
	known = known && v.revision == revision
	v.mu.RUnlock()
	if known {
		return refusal
	}
	refusal = check()
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.refusals == nil || v.revision != revision || len(v.refusals) >= maxCachedPeers {
		v.revision, v.refusals = revision, map[mux.Identity]error{}
	}
	v.refusals[from] = refusal
	return refusal
}

// fromMembers wraps the handlers so that the leader rejects peers that checkPeer now refuses. Followers
// skip the check: their state may be old, and they change nothing without the leader.
func (n *Node) fromMembers(handlers map[rpc.Method]rpc.Handler) map[rpc.Method]rpc.Handler {
	checked := &peerCheckCache{}
	for m, answer := range handlers {
		if m == methodStatus {
			continue
		}
		handlers[m] = func(ctx context.Context, from mux.Identity, payload []byte) ([]byte, error) {
			if _, following := n.leading(); following == nil {
				err := checked.ask(n.machine.Revision(), from, func() error { return n.checkPeer(mux.RPC, from) })
				if err != nil { // ErrNotLeader makes the peer's clients try another node
					return nil, fmt.Errorf("%w of this node: %v", ErrNotLeader, err)
				}
			}
			return answer(ctx, from, payload)
		}
	}
	return handlers
}
