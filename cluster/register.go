package cluster

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// enterRetry is the wait between two attempts to enter the cluster.
const enterRetry = 200 * time.Millisecond

// register updates this node's row in the table of nodes, its data directory and addresses,
// once the initial state of the cluster is known here.
func (n *Node) register(ctx context.Context) {
	for ctx.Err() == nil && n.reads.AwaitFormed(ctx) != nil {
		await.Sleep(ctx, enterRetry)
	}
	for ctx.Err() == nil {
		if err := n.registerOnce(ctx); err == nil {
			return
		} else if errors.Is(err, fsm.ErrNodeConflict) {
			n.dir.Fail(err)
			return
		}
		await.Sleep(ctx, enterRetry)
	}
}

func (n *Node) registerOnce(ctx context.Context) error {
	try, done := context.WithTimeout(ctx, peers.AskTimeout)
	defer done()
	if err := n.reads.CatchUp(try); err != nil {
		return err
	}
	if err := n.dir.ID.Adopt(n.machine.ClusterID()); err != nil {
		n.dir.Fail(err)
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	old, err := n.machine.Node(n.cfg.NodeID)
	if err != nil {
		return err
	}
	row := &pb.Node{
		Id: n.cfg.NodeID, DiskId: n.dir.ID.Name().Disk, Http: n.cfg.HTTPAdvertise,
		Cluster: n.cfg.ClusterAdvertise, NonVoter: old.GetNonVoter() || n.cfg.NonVoter,
	}
	if proto.Equal(old, row) {
		return nil
	}
	return n.mutate(ctx, nil, &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: row}}}).Err
}

func randomID() string {
	var b [8]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}
