package cluster

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"

	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
)

// Status asks every member and says who leads, who lags and who is away.
func (n *Node) Status(ctx context.Context) (Status, error) {
	leader := n.leader.current()
	status := Status{ClusterID: n.machine.ClusterID(), Leader: leader.id, Term: n.raft.CurrentTerm(), Commands: n.machine.Version()}
	status.Applied, status.Chain = n.machine.Position()
	status.Clock = n.clock()
	servers, err := n.servers()
	if err != nil {
		return Status{}, err
	}
	status.Nodes = make([]NodeStatus, len(servers))
	var asked sync.WaitGroup
	for i, s := range servers {
		asked.Go(func() { status.Nodes[i] = n.nodeStatus(ctx, s, leader.id) })
	}
	asked.Wait()
	return status, nil
}

func (n *Node) nodeStatus(ctx context.Context, s raft.Server, leader string) NodeStatus {
	ns := NodeStatus{ID: string(s.ID), Role: RoleFollower, Cluster: string(s.Address)}
	switch {
	case s.Suffrage != raft.Voter:
		ns.Role = RoleNonvoter
	case string(s.ID) == leader:
		ns.Role = RoleLeader
	}
	if row, err := n.machine.Node(ns.ID); err == nil && row != nil {
		ns.HTTP = row.Http
	}
	asked := n.cfg.Now()
	own, err := n.memberStatus(ctx, s)
	if err != nil {
		ns.Problem = err.Error()
		return ns
	}
	ns.ClockAhead = clockAhead(own, asked, n.cfg.Now())
	ns.Healthy, ns.Problem = own.Fault == "", own.Fault
	ns.Applied, ns.Version, ns.Commands = own.Applied, own.Version, commandsOf(own)
	ns.LastContact = time.Duration(own.LastContactMs) * time.Millisecond
	return ns
}

// memberStatus returns the status of a member, which may be this node.
func (n *Node) memberStatus(ctx context.Context, s raft.Server) (*clusterpb.StatusResponse, error) {
	if string(s.ID) == n.cfg.NodeID {
		return n.ownStatus(), nil
	}
	return n.statusOf(ctx, targetOf(s))
}

// statusOf asks a target (mux.At) for its status.
func (n *Node) statusOf(ctx context.Context, target string) (*clusterpb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	response := &clusterpb.StatusResponse{}
	return response, n.call(ctx, target, methodStatus, &clusterpb.StatusRequest{}, response)
}

// ownStatus returns the status of this node.
func (n *Node) ownStatus() *clusterpb.StatusResponse {
	self := n.id.Card()
	_, leading := n.Age()
	s := &clusterpb.StatusResponse{
		Node: self.NodeID, Disk: self.DiskID, ClusterId: self.ClusterID,
		HasState: n.raft.LastIndex() > 0, InitialCluster: n.cfg.initialCluster(),
		Leader: n.leader.current().id, Term: n.raft.CurrentTerm(),
		Applied: n.machine.Applied(), LastLog: n.raft.LastIndex(),
		Http: n.cfg.HTTPAdvertise, LastContactMs: n.silence().Milliseconds(),
		Version: n.cfg.Version, Commands: n.cfg.commands, RequiresTokens: n.cfg.AdminToken != nil, Leading: leading, Fault: cmp.Or(n.problem(), n.clocks.fault()),
		Clock: n.clocks.own().UnixMilli(), Restore: n.ownRestore(),
	}
	if s.DiskFull, _ = n.disk.Fullness(); s.DiskFull != "" && s.Fault == "" {
		s.Fault = "disk full on " + s.DiskFull
	}
	if s.Stopping = n.stopping.Load(); s.Stopping && s.Fault == "" {
		s.Fault = "it is being stopped"
	}
	for space, b := range n.ownBuffers() {
		s.Buffers = append(s.Buffers, &clusterpb.BufferStatus{Keyspace: space, Buffered: uint64(b.Available), Rate: b.Rate})
	}
	return s
}

// leaderBuffers returns the statistics of the leader's buffers, or none if the leader is unreachable.
func (n *Node) leaderBuffers(ctx context.Context) map[string]keybuf.Stats {
	buffers := map[string]keybuf.Stats{}
	leader := n.leader.current()
	if leader.id == "" {
		return buffers
	}
	status, err := n.memberStatus(ctx, raft.Server{ID: raft.ServerID(leader.id), Address: raft.ServerAddress(leader.addr)})
	if err != nil {
		return buffers
	}
	for _, b := range status.Buffers {
		buffers[b.Keyspace] = keybuf.Stats{Available: int(b.Buffered), Rate: b.Rate}
	}
	return buffers
}

func (n *Node) ownBuffers() map[string]keybuf.Stats {
	n.lead.mu.Lock()
	defer n.lead.mu.Unlock()
	buffers := map[string]keybuf.Stats{}
	if n.lead.ready.Load() == 0 {
		return buffers
	}
	for space, b := range n.lead.buffers {
		buffers[space] = b.Stats()
	}
	return buffers
}
