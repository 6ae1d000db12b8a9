package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// How a node without state finds its cluster, and how the nodes never form two clusters instead
// of one:
//
//   - One node of the initial cluster, the first by id, bootstraps raft for all of them. It
//     does so only after it has reached all the others, and all have no state and the same
//     list. The others start empty, and the first leader contacts them.
//   - If one of them has state, the cluster exists, and the others join it (bootstrap_lostdisk.go).
//   - A data directory has an identity (identity.go), which the cluster records with the node.
//     A node with an emptied directory is a different node with a used id. All connections
//     refuse it, and its process reports this and ends. The same applies to an old copy of a
//     directory, if the other node has seen a later process. A lagging node may refuse a valid
//     node, so only repeated refusals count (refusals).
//   - Each handshake contains the cluster id.

// enter decides how a node enters its cluster at its start.
func (n *Node) enter(known bool) error {
	n.settling.isNew = n.self().MemberAt == 0
	switch {
	case known:
		n.log.Info("restarting from the data directory; ignoring initial cluster and join", "index", n.machine.Applied())
		n.warnIfMoved()
	case len(n.cfg.Join) > 0:
		n.spawn(n.join)
	case n.cfg.NodeID == n.founder():
		n.spawn(n.found)
	default:
		n.log.Info("waiting for the first node to form the cluster", "first", n.founder())
		n.spawn(n.joinFormed)
	}
	n.spawn(func(ctx context.Context) { n.checkAccepted(ctx, known) })
	n.spawn(n.watchRemoval)
	return nil
}

// warnIfMoved tells the operator if the other nodes dial an address that this node no longer advertises.
func (n *Node) warnIfMoved() {
	servers, _ := n.servers()
	for _, s := range servers {
		if string(s.ID) == n.cfg.NodeID && string(s.Address) != n.cfg.ClusterAdvertise {
			n.log.Warn("the cluster knows this node under another address", "known", s.Address,
				"fix", "kgs cluster join "+n.cfg.NodeID+" "+n.cfg.ClusterAdvertise)
		}
	}
}

// founder returns the id of the node that bootstraps the cluster.
func (n *Node) founder() string {
	ids := make([]string, 0, len(n.cfg.InitialCluster))
	for id := range n.cfg.InitialCluster {
		ids = append(ids, id)
	}
	return slices.Min(ids)
}

// enterRetry is the wait between two attempts to reach the other nodes. enterReport is how
// often a waiting node logs that it waits.
const (
	enterRetry  = 200 * time.Millisecond
	enterReport = 10 * time.Second
)

// found bootstraps the cluster once all initial nodes have been reached.
func (n *Node) found(ctx context.Context) {
	var reported time.Time
	for ctx.Err() == nil {
		err := n.checkInitialNodes(ctx)
		if err == nil {
			if err = n.bootstrap(); err != nil {
				n.fail(fmt.Errorf("bootstrap: %w", err))
			}
			return
		}
		if errors.Is(err, errFormed) {
			n.join(ctx)
			return
		}
		var foreign *foreignError
		if errors.As(err, &foreign) {
			n.fail(err)
			return
		}
		if time.Since(reported) > enterReport {
			if awaitsReadmission(err) {
				n.log.Warn("waiting to be added to a cluster", "reason", err)
			} else {
				n.log.Info("waiting for all nodes of the initial cluster", "missing", err)
			}
			reported = time.Now()
		}
		pause(ctx, enterRetry)
	}
}

// foreignError: a node of the initial cluster belongs to another cluster, or has another
// configuration.
type foreignError struct{ text string }

func (e *foreignError) Error() string { return e.text }

// checkInitialNodes checks that all other initial nodes are running, have no state, and have the same
// list.
func (n *Node) checkInitialNodes(ctx context.Context) error {
	for id, addr := range n.cfg.InitialCluster {
		if id == n.cfg.NodeID {
			continue
		}
		status, err := n.statusOf(ctx, addr)
		var refused *RefusedError
		switch {
		case awaitsReadmission(err):
			return n.formed(ctx)
		case errors.As(err, &refused):
			return &foreignError{fmt.Sprintf("%s at %s refuses this node: %s", id, addr, refused.Reason)}
		case err != nil:
			return fmt.Errorf("%s at %s: %w", id, addr, err)
		case status.HasState:
			return n.formed(ctx)
		case status.Node != id:
			return &foreignError{fmt.Sprintf("%s is the address of node %q, but of %q in the initial cluster: correct one of them", addr, status.Node, id)}
		case status.InitialCluster != n.cfg.initialCluster():
			return &foreignError{fmt.Sprintf("%s and this node have different initial clusters (%s and %s): start all initial nodes with the same list",
				id, status.InitialCluster, n.cfg.initialCluster())}
		}
	}
	return nil
}

// bootstrap writes the first configuration, after the cluster id is on disk.
func (n *Node) bootstrap() error {
	if n.id.self().ClusterID == "" {
		if err := n.id.adopt(randomID()); err != nil {
			return err
		}
	}
	var c raft.Configuration
	for id, addr := range n.cfg.InitialCluster {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(addr)})
	}
	err := n.inFlight.awaitUntil(n.ctx, func() raft.Future { return n.raft.BootstrapCluster(c) })
	if errors.Is(err, raft.ErrCantBootstrap) {
		return nil // there is state now
	}
	n.log.Info("cluster formed", "cluster", n.id.self().ClusterID, "nodes", n.cfg.initialCluster())
	return err
}

// join asks the given nodes to add this node until one does, or until an admin has added it.
func (n *Node) join(ctx context.Context) {
	request := &clusterpb.JoinRequest{
		Id: n.cfg.NodeID, Disk: n.id.self().DiskID, Http: n.cfg.HTTPAdvertise,
		Cluster: n.cfg.ClusterAdvertise, NonVoter: n.cfg.NonVoter, Commands: n.cfg.commands,
	}
	var reported time.Time
	var refused refusals
	for ctx.Err() == nil && !n.settling.once.Load() {
		welcome := false
		for _, addr := range n.joinThrough() {
			response := &clusterpb.JoinResponse{}
			try, cancel := context.WithTimeout(ctx, askTimeout)
			err := n.call(try, addr, methodJoin, request, response)
			cancel()
			if err == nil {
				if err = n.id.adopt(response.ClusterId); err != nil {
					n.fail(err)
				}
				n.outside.Store(nil)
				n.log.Info("joined", "cluster", response.ClusterId, "through", addr)
				return
			}
			var refusal *RefusedError
			if errors.As(err, &refusal) {
				n.outside.Store(&refusal.Reason)
				if !refusal.Unsure { // otherwise keep asking
					refused.by(refusal)
				}
			} else if welcome = welcome || errors.As(err, new(*RemoteError)); errors.Is(err, fsm.ErrNodeConflict) || errors.Is(err, ErrUpgrade) {
				n.fail(fmt.Errorf("%s does not accept this node: %w", addr, err))
				return
			}
			if time.Since(reported) > enterReport {
				level := hclog.Info
				if refusal != nil || errors.Is(err, fsm.ErrNodeBarred) || errors.Is(err, ErrRefused) {
					level = hclog.Warn
				}
				n.log.Log(level, "not joined yet", "asked", addr, "reason", err)
				reported = time.Now()
			}
		}
		if refusal := refused.last(welcome); refusal != nil {
			n.fail(fmt.Errorf("no member accepts this node: %w", refusal))
			return
		}
		pause(ctx, enterRetry)
	}
}

// register updates this node's row in the table of nodes, its data directory and addresses,
// once the initial state of the cluster is known here.
func (n *Node) register(ctx context.Context) {
	for ctx.Err() == nil && n.awaitFormed(ctx) != nil {
		pause(ctx, enterRetry)
	}
	for ctx.Err() == nil {
		if err := n.registerOnce(ctx); err == nil {
			return
		} else if errors.Is(err, fsm.ErrNodeConflict) {
			n.fail(err)
			return
		}
		pause(ctx, enterRetry)
	}
}

func (n *Node) registerOnce(ctx context.Context) error {
	try, done := context.WithTimeout(ctx, askTimeout)
	defer done()
	if err := n.catchUp(try, Linearizable); err != nil {
		return err
	}
	if err := n.id.adopt(n.machine.ClusterID()); err != nil {
		n.fail(err)
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	old, err := n.machine.Node(n.cfg.NodeID)
	if err != nil {
		return err
	}
	row := &pb.Node{
		Id: n.cfg.NodeID, DiskId: n.id.self().DiskID, Http: n.cfg.HTTPAdvertise,
		Cluster: n.cfg.ClusterAdvertise, NonVoter: old.GetNonVoter() || n.cfg.NonVoter,
	}
	if proto.Equal(old, row) {
		return nil
	}
	return n.mutate(ctx, nil, &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: row}}}).Err
}

// statusOf asks a node for its status.
func (n *Node) statusOf(ctx context.Context, addr string) (*clusterpb.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	response := &clusterpb.StatusResponse{}
	return response, n.call(ctx, addr, methodStatus, &clusterpb.StatusRequest{}, response)
}

// pause waits for d or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
