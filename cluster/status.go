package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Ready lists what this node needs in order to serve, and what is missing.
func (n *Node) Ready() []Check { return n.health.Ready() }

// Status asks every member and says who leads, who lags and who is away.
func (n *Node) Status(ctx context.Context) (Status, error) {
	leader := n.router.Current()
	status := Status{
		ClusterID: n.machine.ClusterID(),
		Leader:    leader.ID,
		Term:      n.raft.CurrentTerm(),
		Commands:  n.machine.Version(),
	}

	status.Applied, status.Chain = n.machine.Position()
	status.Clock = n.clock.Times(n.machine)
	members, err := n.peers.Poll(ctx, peers.All)
	if err != nil {
		return Status{}, err
	}

	status.Nodes = make([]NodeStatus, len(members))
	for i, problem := range peers.Problems(members, leader.ID) {
		status.Nodes[i] = n.nodeStatus(members[i], problem, leader.ID)
	}
	return status, nil
}

func (n *Node) nodeStatus(m peers.Member, problem error, leader string) NodeStatus {
	ns := NodeStatus{ID: string(m.ID), Role: RoleFollower, Cluster: string(m.Address), Healthy: true}
	switch {
	case m.Suffrage != raft.Voter:
		ns.Role = RoleNonvoter
	case ns.ID == leader:
		ns.Role = RoleLeader
	}

	if row, err := n.machine.Node(ns.ID); err == nil && row != nil {
		ns.HTTP = row.Http
	}
	if problem != nil {
		ns.Healthy, ns.Problem = false, problem.Error()
	}
	if m.Err != nil {
		return ns
	}

	ns.Applied, ns.Version, ns.Commands = m.Status.Applied, m.Status.Version, peers.Commands(m.Status)
	ns.OtherSide = m.Status.OtherSide
	if m.Status.SlowDisk {
		ns.SlowWrite = m.WriteTime()
	}

	ns.LastContact = time.Duration(m.Status.LastContactMs) * time.Millisecond
	if m.Status.Clock != 0 { // older builds do not report it
		halfway := m.Asked.Add(m.Answered.Sub(m.Asked) / 2)
		ns.ClockAhead = time.UnixMilli(m.Status.Clock).Sub(n.cfg.Now().Add(-time.Since(halfway)))
	}
	return ns
}

// unreplicated returns why raft cannot send entries to a member now, or nil.
func (n *Node) unreplicated(id raft.ServerID) error {
	switch {
	case n.raft.State() != raft.Leader: // what it knew as the leader is outdated
	case n.transport.SendsSnapshot(id):
		return errors.New("it is being sent the whole state")
	case n.transport.IsAway(id, n.raft.CurrentTerm()):
		return errors.New("its raft does not answer")
	}
	return nil
}

// ownStatus returns the status of this node.
func (n *Node) ownStatus() *clusterpb.StatusResponse {
	self := n.dir.ID.Card()
	_, leading := n.Age()
	s := &clusterpb.StatusResponse{
		Node:           self.NodeID,
		Disk:           self.DiskID,
		ClusterId:      self.ClusterID,
		HasState:       n.raft.LastIndex() > 0,
		InitialCluster: n.cfg.initialCluster(),
		Leader:         n.router.Current().ID,
		Term:           n.raft.CurrentTerm(),
		Applied:        n.machine.Applied(),
		LastLog:        n.raft.LastIndex(),
		Http:           n.cfg.HTTPAdvertise,
		LastContactMs:  n.reads.Silence().Milliseconds(),
		Version:        n.cfg.Version,
		Commands:       n.cfg.commands,
		RequiresTokens: n.cfg.AdminToken != nil,
		Leading:        leading,
		Clock:          n.clock.Own().UnixMilli(),
		Restore:        n.restores.Status(),
		UptimeMs:       max(time.Since(n.started).Milliseconds(), 1),
		OtherSide:      n.lifecycle.OtherSide(),
	}

	n.health.Report(s)
	if leading {
		for space, b := range n.issuer.Buffers() {
			stats := b.Stats()
			s.Buffers = append(s.Buffers, &clusterpb.BufferStatus{
				Keyspace:  space,
				Buffered:  uint64(stats.Available),
				Rate:      stats.Rate,
				Term:      stats.Term,
				HandedOut: stats.HandedOut,
			})
		}
	}

	return s
}

// servers returns the members.
func (n *Node) servers() ([]raft.Server, error) {
	var f raft.ConfigurationFuture
	err := n.futures.Await(func() raft.Future {
		f = n.raft.GetConfiguration()
		return f
	})
	if err != nil {
		return nil, err
	}
	return slices.Clone(f.Configuration().Servers), nil // raft shares its own slice
}
