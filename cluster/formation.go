package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// formRetry is the pause after a failed attempt to set up a new cluster.
const formRetry = 200 * time.Millisecond

// awaitFormation sets up the cluster if it is new. It retries while this node leads in the term,
// and returns false when it no longer does.
func (n *Node) awaitFormation(ctx context.Context, term uint64) bool {
	for said := ""; ; await.Sleep(ctx, formRetry) {
		err := n.formCluster(ctx)
		if err == nil {
			return true
		}
		if ctx.Err() != nil || !n.lead.IsElected(term) {
			return false
		}
		if err.Error() != said {
			said = err.Error()
			n.log.Warn("the new cluster is not set up yet", "reason", err)
		}
		// Without disk space on a majority, another leader would fail too. An unknown outcome
		// becomes known on this node.
		if errors.Is(err, ErrDiskFull) || errors.Is(err, fsm.ErrOutcomeUnknown) {
			continue
		}
		if n.transfers.BeforeServing(ctx) == nil {
			return false
		}
	}
}

// formCluster gives a new cluster its id, secrets and first key space. It also lists the members
// with their data directories. From then on, a member with an emptied data directory is refused.
func (n *Node) formCluster(ctx context.Context) error {
	if n.machine.ClusterID() != "" {
		return nil
	}
	id := n.dir.ID.Name().Cluster
	if id == "" {
		id = randomID()
	}
	secrets := make([]byte, 64)
	rand.Read(secrets)
	first := &pb.Command{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
		ClusterId: id, ReceiptSecret: secrets[:32],
		Keyspaces: []*pb.Keyspace{{
			Name: fsm.DefaultKeyspace, PermutationKey: secrets[32:],
			Alphabet: n.cfg.Keyspace.Alphabet, Length: uint32(n.cfg.Keyspace.Length),
		}},
	}}}
	members, err := n.firstMembers(ctx)
	if err != nil {
		return err
	}
	if _, err = n.proposer.Apply(ctx, first, members...); err != nil {
		return err
	}
	n.raiseVersionOnce(ctx) // before any node is ready, so that the first client can use every feature
	return nil
}

// firstMembers returns commands that list the members that answer. Others register themselves.
func (n *Node) firstMembers(ctx context.Context) ([]*pb.Command, error) {
	members, err := n.peers.Poll(ctx, peers.All)
	if err != nil {
		return nil, failure.FromRaft(err)
	}
	var commands []*pb.Command
	for _, m := range members {
		if m.Status.GetDisk() != "" {
			row := &pb.Node{Id: m.Status.Node, DiskId: m.Status.Disk, Http: m.Status.Http, Cluster: string(m.Address)}
			commands = append(commands, &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: row}}})
		}
	}
	return commands, nil
}
