package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A node that has lost its disk starts with the settings that it has always had. Where all nodes share one
// command line, as in a StatefulSet, nobody can replace its initial cluster by Join. So a node without state joins
// the cluster that its initial nodes already form, if one of them has the same list. Until its old member is removed,
// all connections refuse it.

// errFormed: the cluster exists, and this node may join it. errUnformed: none of the other initial nodes that
// answer has applied an entry.
var (
	errFormed   = errors.New("the initial cluster is already formed")
	errUnformed = errors.New("no other node has formed the cluster yet")
)

// formed asks the other initial nodes whether they form a cluster. It never returns nil.
func (n *Node) formed(ctx context.Context) error {
	answer := errUnformed
	for id, addr := range n.cfg.InitialCluster {
		if id == n.cfg.NodeID {
			continue
		}
		status, err := n.statusOf(ctx, addr)
		switch {
		case awaitsReadmission(err):
			n.outside.Store(new(barredError(n.cfg.NodeID).Error()))
			return err
		case err != nil || !status.HasState || status.Applied == 0: // it may be about to form the cluster with this node
		case status.Node == id && status.InitialCluster == n.cfg.initialCluster():
			return errFormed
		default:
			answer = &foreignError{fmt.Sprintf("%s at %s already belongs to cluster %s, but this data directory is empty: no second cluster is formed; remove this node from that cluster, then start it with --join",
				id, addr, status.ClusterId)}
		}
	}
	return answer
}

// formedRounds is how many consecutive checks, enterRetry apart, must find the cluster formed before this
// node asks to join. The first leader of a new cluster contacts all nodes sooner than that.
const formedRounds = 25

// joinFormed joins the cluster if it was formed without this node.
func (n *Node) joinFormed(ctx context.Context) {
	var reported time.Time
	for rounds := 0; ctx.Err() == nil && n.id.self().ClusterID == ""; pause(ctx, enterRetry) {
		err := n.formed(ctx)
		if rounds++; err == errUnformed {
			rounds = 0
		}
		switch {
		case rounds < formedRounds:
		case err == errFormed:
			n.join(ctx)
			return
		case time.Since(reported) > enterReport: // an admin may still add this node from there
			n.log.Warn("waiting to be added to a cluster", "reason", err)
			reported = time.Now()
		}
	}
}

// joinThrough returns the addresses of the nodes that can add this one to the cluster.
func (n *Node) joinThrough() []string {
	if len(n.cfg.Join) > 0 {
		return n.cfg.Join
	}
	var addrs []string
	for id, addr := range n.cfg.InitialCluster {
		if id != n.cfg.NodeID {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
