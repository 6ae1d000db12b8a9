package cluster

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A node that an admin removes may have been stolen, with its certificate. So where tokens are required, its id is
// barred: the other nodes refuse it, whatever its data directory, until an admin readmits it. In the meantime, a node
// with an empty directory keeps asking. Without tokens, anybody who reaches the cluster is an admin, and a
// removed node joins again by itself, as does one that was removed because it was dead.

// Readmit allows a barred node to join again. It works on any member, before or after the node starts.
func (n *Node) Readmit(ctx context.Context, id string) error {
	return n.mutate(ctx, nil, readmission(id)).Err
}

func readmission(id string) *pb.Command {
	return &pb.Command{Op: &pb.Command_ReadmitNode{ReadmitNode: &pb.ReadmitNode{Id: id}}}
}

// readmitJoiner readmits a barred node that an admin adds. It checks the address first, so that a mistyped
// request does not lift the ban.
func (n *Node) readmitJoiner(ctx context.Context, r *clusterpb.JoinRequest) error {
	if err := n.reads.CatchUp(ctx); err != nil {
		return err
	}
	if row, err := n.machine.Node(r.Id); err != nil || !row.GetBarred() {
		return err
	}
	if _, err := n.checkAddress(r); err != nil {
		return err
	}
	if r.Disk == "" && !n.barredAt(r.Id, r.Cluster) { // with a disk id, the node need not be running
		if err := n.askJoiner(ctx, r); err != nil {
			return err
		}
	}
	return n.Readmit(ctx, r.Id)
}

// barredAt reports whether the barred node with this id answers at addr.
func (n *Node) barredAt(id, addr string) bool {
	met, _ := n.mux.Greet(mux.At(id, addr), peers.DialTimeout)
	return met.Ours != nil && met.Ours.Reason == identity.Barred
}

// barsRemoved reports whether a node that an admin removes is barred.
func (n *Node) barsRemoved() bool { return n.machine.TokensRequired() && n.machine.Version() >= 4 }

// notJoined returns the reason why the cluster does not let this node join, as an error for its clients.
func (n *Node) notJoined() error {
	if reason := n.life.Outside(); reason != "" && !n.progress.EverCaughtUp() { // only a member can catch up
		return fmt.Errorf("%w: %s", ErrNoLeader, reason)
	}
	return nil
}
