package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file decides whether an empty node bootstraps a new cluster. A node that lost its data directory looks
// like a new node, and still has its original settings, but it must not bootstrap a second cluster. So a node
// bootstraps only if all of this holds:
//
//   - It has the lowest id of the initial nodes. The other initial nodes wait for the first leader.
//   - All other initial nodes are new, and have the same list of initial nodes.
//   - It has waited for one heartbeat timeout, and no existing cluster has dialed it.
//
// If the cluster already exists, an empty initial node joins it instead. If the node was a member before, the
// cluster refuses it until an admin has removed or replaced that member.
//
// A joining node's list of initial nodes need not match the members' lists. The lists can differ for a harmless
// reason: an admin changed the setting, and the running members have not been restarted since.

// stepNew bootstraps the cluster, or finds that it exists. It returns an error if the settings rule
// out both.
func (l *Loop) stepNew() error {
	s := l.surveyInitial()
	if s.cluster != "" {
		l.enter(Joining)
		return l.File.Adopt(s.cluster)
	}

	first := slices.Min(slices.Collect(maps.Keys(l.Initial)))
	isRefused := s.unready != nil && l.JoinRefusal() != ""

	switch {
	case s.misconfigured != nil && first == l.id:
		return s.misconfigured
	case s.misconfigured != nil || isRefused:
		// An admin may still add this node.
		l.report(hclog.Warn, "waiting to be added to a cluster", errors.Join(s.misconfigured, cmp.Or(s.refused, s.unready)))
	case s.unready == errNoAnswer:
		// A probe is in flight, so there is nothing to report yet.
	case first != l.id:
		l.report(hclog.Info, "waiting for the first node to form the cluster", fmt.Errorf("that is %s", first))
	case s.unready != nil:
		l.report(hclog.Info, "waiting for all nodes of the initial cluster", s.unready)
	case !l.isStartingUp():
		return l.bootstrap(s.founders)
	}
	return nil
}

// survey sums up the answers of the other initial nodes.
type survey struct {
	// cluster is the id of the cluster if that exists already.
	cluster string
	// unready says which node is not ready for a bootstrap.
	unready error
	// refused says which node refuses this one, and why.
	refused error
	// misconfigured says what is wrong with the settings.
	misconfigured error
	// founders are this node and the others that are ready, with their disk ids.
	founders []*pb.Node
}

var errNoAnswer = errors.New("no answer yet")

func (l *Loop) surveyInitial() survey {
	var s survey
	for _, id := range slices.Sorted(maps.Keys(l.Initial)) {
		addr := l.Initial[id]
		if id == l.id {
			s.founders = append(s.founders, &pb.Node{Id: id, DiskId: l.File.Name().Disk, Cluster: addr})
			continue
		}

		c := l.contacts[mux.At(id, addr)]
		switch {
		case c == nil || !c.hasResult():
			s.unready = errNoAnswer
		case c.handshake.OwnRefusal.Has(identity.WrongNode):
			s.misconfigured = fmt.Errorf("%s is the address of node %q, but of %q in the initial cluster: correct one of them",
				addr, c.handshake.Peer.NodeID, id)
		case c.err != nil || c.requestErr != nil:
			s.unready = fmt.Errorf("%s at %s: %w", id, addr, errors.Join(c.err, c.requestErr))
			if l.recordJoinRefusal(c) {
				s.refused = s.unready
			}
		case c.status.Applied > 0 && c.status.ClusterId != "":
			return survey{cluster: c.status.ClusterId}
		case c.status.HasState || c.status.ClusterId != "" && c.status.ClusterId != l.File.Name().Cluster:
			s.unready = fmt.Errorf("%s at %s belongs to cluster %s, which has no leader yet",
				id, addr, c.status.ClusterId)
		case c.status.InitialCluster != l.InitialList:
			s.misconfigured = explainTerms(id, c.status.InitialCluster, l.InitialList)
		default:
			s.founders = append(s.founders, &pb.Node{Id: id, DiskId: c.status.Disk, Cluster: addr})
		}
	}
	return s
}

func (l *Loop) bootstrap(founders []*pb.Node) error {
	defer l.Nudge()

	err := l.File.Bootstrap()
	if errors.Is(err, identity.ErrExpected) {
		// A member has dialed this node just now, and the next step joins its cluster.
		return nil
	}
	if err == nil {
		err = l.Node.Bootstrap(founders)
	}
	if err != nil {
		return fmt.Errorf("bootstrap: %w", err)
	}
	return nil
}

// initialEndpoints returns the other initial nodes.
func (l *Loop) initialEndpoints() []endpoint {
	var endpoints []endpoint
	for id, addr := range l.Initial {
		if id != l.id {
			endpoints = append(endpoints, endpoint{id: id, addr: addr, hasSay: true})
		}
	}
	return endpoints
}

// probeInitial probes an initial node, and asks it for its status.
func (l *Loop) probeInitial(ctx context.Context, id, addr string) result {
	r := l.probe(id, addr)
	if r.err == nil {
		r.status, r.requestErr = l.Node.Status(ctx, mux.At(id, addr))
	}
	if r.err == nil && r.requestErr == nil {
		r.requestErr = peers.CheckRelease(r.status)
	}
	return r
}

// isExpected reports whether a cluster has dialed this empty initial node as a member with another data
// directory.
func (l *Loop) isExpected(self identity.Hello, h identity.Handshake) bool {
	isEmptyInitial := !self.HasLog() && len(l.Initial) > 0
	isDialedAsMember := h.IsInbound() && h.Wanted == l.id && h.PeerRefusal.Has(identity.IDInUse)

	// A peer that the list has at another address belongs to a cluster that this host has left.
	listedAddr, isListed := l.Initial[h.Peer.NodeID]
	fitsList := h.Peer.Address != "" && (!isListed || listedAddr == h.Peer.Address)

	return isEmptyInitial && isDialedAsMember && fitsList
}

// hasBootstrappedAgain reports whether this node has founded a single-node cluster by mistake. That happens if a
// member starts without its data, and bootstraps before its real cluster reaches it. The mistake shows in the
// handshake h: a node of another cluster has dialed this node, and expects it to be a member of that cluster.
func (l *Loop) hasBootstrappedAgain(self identity.Hello, f Facts, h identity.Handshake) bool {
	hasBootstrappedAlone := len(l.Initial) == 1 && f.Alone && self.Lineage.Count == 0

	// A peer with this node's id is a copy that probes its former address.
	isDialedAsMember := h.IsInbound() && h.Wanted == l.id && h.Peer.NodeID != l.id && h.Peer.HasLog()
	isOtherCluster := h.OwnRefusal.Has(identity.OtherCluster) && h.Peer.ClusterID != self.ClusterID

	return hasBootstrappedAlone && isDialedAsMember && isOtherCluster
}
