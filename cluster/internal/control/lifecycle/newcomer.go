package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// A node that has lost its disk looks like a new one, and starts with the settings that it has
// always had. So the first initial node, by id, forms a cluster only if all others are new and
// have the same list, and if no existing cluster has called it for one heartbeat timeout. The
// others wait for the first leader. If the cluster exists, an initial node joins it, even with
// another list: the members keep theirs until they restart. If the node was a member, they
// refuse it until an admin has removed its old disk.

func (l *Loop) askAsNew(ctx context.Context, id, addr string) answer {
	a := l.greet(id, addr)
	if a.err == nil {
		a.status, a.failed = l.Node.Status(ctx, mux.At(id, addr))
	}
	return a
}

// stepNew forms the cluster, or finds that it exists. It returns an error if the settings rule
// out both.
func (l *Loop) stepNew() error {
	cluster, missing, mistake := l.surveyInitial()
	if cluster != "" {
		l.enter(Joining)
		return l.File.Adopt(cluster)
	}

	founder := slices.Min(slices.Collect(maps.Keys(l.Initial)))
	if mistake != nil && founder == l.id {
		return mistake
	}

	// An admin may still add this node.
	if mistake != nil || missing != nil && l.JoinRefusal() != "" {
		l.report(hclog.Warn, "waiting to be added to a cluster", errors.Join(mistake, missing))
		return nil
	}
	if missing == errNoAnswer {
		return nil
	}

	switch {
	case founder != l.id:
		l.report(hclog.Info, "waiting for the first node to form the cluster", fmt.Errorf("that is %s", founder))
	case missing != nil:
		l.report(hclog.Info, "waiting for all nodes of the initial cluster", missing)
	case !time.Now().Before(l.listens):
		return l.formCluster()
	}
	return nil
}

// surveyInitial looks at the answers of the other initial nodes. It returns the id of the cluster
// if that exists. Otherwise missing says which node is not ready to form it, and mistake what is
// wrong with the settings.
func (l *Loop) surveyInitial() (cluster string, missing, mistake error) {
	for _, id := range slices.Sorted(maps.Keys(l.Initial)) {
		if id == l.id {
			continue
		}

		addr := l.Initial[id]
		switch c := l.contacts[mux.At(id, addr)]; {
		case c == nil || !c.answered():
			missing = errNoAnswer
		case c.meeting.OwnRefusal != nil && c.meeting.OwnRefusal.Reason == identity.WrongNode:
			mistake = fmt.Errorf("%s is the address of node %q, but of %q in the initial cluster: correct one of them",
				addr, c.meeting.Peer.NodeID, id)
		case c.err != nil || c.failed != nil:
			missing = fmt.Errorf("%s at %s: %w", id, addr, errors.Join(c.err, c.failed))
			l.noteOutside(c)
		case c.status.Applied > 0 && c.status.ClusterId != "":
			return c.status.ClusterId, nil, nil
		case c.status.HasState || c.status.ClusterId != "" && c.status.ClusterId != l.File.Name().Cluster:
			missing = fmt.Errorf("%s at %s belongs to cluster %s, which has no leader yet",
				id, addr, c.status.ClusterId)
		case c.status.InitialCluster != l.InitialList:
			mistake = fmt.Errorf("%s and this node have different initial clusters (%s and %s): start all initial nodes with the same list",
				id, c.status.InitialCluster, l.InitialList)
		}
	}
	return "", missing, mistake
}

var errNoAnswer = errors.New("no answer yet")

func (l *Loop) formCluster() error {
	defer l.Nudge()
	err := l.File.Bootstrap()
	if errors.Is(err, identity.ErrExpected) {
		return nil
	}
	if err == nil {
		err = l.Node.Bootstrap()
	}
	if err != nil {
		return fmt.Errorf("bootstrap: %w", err)
	}
	return nil
}

// isExpected reports whether a cluster has called this empty initial node as a member with
// another disk. A caller that the list has at another address belongs to a cluster that this
// host has left.
func (l *Loop) isExpected(self identity.Hello, m identity.Handshake) bool {
	listed, known := l.Initial[m.Peer.NodeID]
	return !self.HasLog() && len(l.Initial) > 0 && m.Dialed == "" && m.Wanted == l.id && m.Peer.Address != "" &&
		m.PeerRefusal != nil && m.PeerRefusal.Reason == identity.IDInUse && (!known || listed == m.Peer.Address)
}

// hasFoundedAgain reports whether another cluster has called this node as a member after it has
// founded one by itself. It has then started without its data, and before anybody could call
// it. A caller with this node's id is a copy that looks at its former address.
func (l *Loop) hasFoundedAgain(self identity.Hello, f Facts, m identity.Handshake) bool {
	isLoneFounder := len(l.Initial) == 1 && f.Alone && self.Lineage.Count == 0
	isCalled := m.Dialed == "" && m.Wanted == l.id && m.Peer.NodeID != l.id && m.Peer.HasLog()
	isOtherCluster := m.OwnRefusal != nil && m.OwnRefusal.Reason == identity.OtherCluster && m.Peer.ClusterID != self.ClusterID
	return isLoneFounder && isCalled && isOtherCluster
}

// entrances returns the addresses of the nodes that can add this one to the cluster.
func (l *Loop) entrances() []string { return Seeds(l.File, l.Initial, l.Join) }

// Seeds returns the addresses of the other nodes that the settings name or the file remembers.
func Seeds(file *identity.File, initial map[string]string, join []string) []string {
	addrs := slices.AppendSeq(slices.Clone(join), maps.Values(file.Addresses()))
	for id, addr := range initial {
		if id != file.Name().Node {
			addrs = append(addrs, addr)
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// askToJoin asks one member at a time, because two addresses may lead to different clusters.
func (l *Loop) askToJoin(ctx context.Context, _, addr string) answer {
	a := l.greet("", addr)
	if isFailedHandshake(a.err) {
		a.err = fmt.Errorf("%w; check that this is a member's cluster port (--cluster-addr), not its HTTP port", a.err)
	}
	if a.err == nil && !isInCluster(a.meeting.Peer) {
		a.err = fmt.Errorf("%s at %s is in no cluster either", a.meeting.Peer.NodeID, addr)
	}
	if a.err != nil {
		return a
	}

	select {
	case l.asking <- struct{}{}:
		defer func() { <-l.asking }()
	case <-ctx.Done():
		return a
	}

	if l.joined.Load() || l.Node.Facts().Stored > 0 {
		return a
	}

	cluster, err := l.Node.Join(ctx, mux.At(a.meeting.Peer.NodeID, addr), false)
	a.failed = err
	if err == nil {
		a.failed = l.File.Adopt(cluster)
	}
	if a.failed == nil {
		l.joined.Store(true)
		l.Log.Info("joined", "cluster", cluster, "through", addr)
	}
	return a
}

// isInCluster reports whether a peer has been part of a cluster. The first release shows only
// its cluster's id.
func isInCluster(peer identity.Hello) bool {
	return peer.HasLog() || peer.Process == 0 && peer.ClusterID != ""
}

// isFailedHandshake reports whether something has accepted a greeting, but has not answered
// like a node.
func isFailedHandshake(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return false
	}
	return err != nil && !errors.As(err, new(*mux.RefusedError))
}

// stepJoining returns an error if the cluster will never add this node.
func (l *Loop) stepJoining() error {
	level, why := hclog.Info, error(nil)
	mayJoin := false
	for _, addr := range l.entrances() {
		switch c := l.contacts[mux.At("", addr)]; {
		case c == nil || !c.answered() || c.accepted() && c.failed == nil:
			mayJoin = true
		case errors.Is(c.failed, ErrJoinRefused):
			return fmt.Errorf("%s: %w", addr, c.failed)
		case l.noteOutside(c):
			level, why = hclog.Warn, c.err
		case c.failed != nil:
			level, why = hclog.Warn, c.failed
			l.outside.Store(new(why.Error()))
		case why == nil:
			why = c.err
		}
	}

	if cluster := l.File.Name().Cluster; why != nil && !mayJoin && level == hclog.Info && cluster != "" {
		level, why = hclog.Warn, fmt.Errorf("%w; this node waits for cluster %s; to form a new cluster instead, stop all nodes, and only then empty their data directories", why, cluster)
	}
	if why != nil {
		l.report(level, "not joined yet", why)
	}
	return nil
}

// noteOutside records a contact's refusal for clients, and reports whether there is one.
func (l *Loop) noteOutside(c *contact) bool {
	refusal := c.meeting.PeerRefusal
	if refusal == nil || refusal.Reason == identity.SelfDial {
		return false
	}
	l.outside.Store(&refusal.Text)
	return true
}
