package cluster

import (
	"context"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A node that an admin removes may have been stolen, with its certificate. So where tokens are required, its id is
// barred: the other nodes refuse it, whatever its data directory, until an admin readmits it. In the meantime, a node
// that was started with --join keeps asking. Without tokens, anybody who reaches the cluster is an admin, and a
// removed node joins again by itself, as does one that was removed because it was dead.

// Readmit allows a barred node to join again. It works on any member, before or after the node starts.
func (n *Node) Readmit(ctx context.Context, id string) error {
	return n.mutate(ctx, nil, readmission(id)).Err
}

func readmission(id string) *pb.Command {
	return &pb.Command{Op: &pb.Command_ReadmitNode{ReadmitNode: &pb.ReadmitNode{Id: id}}}
}

// readmitJoiner is for an admin who adds a node that is barred.
func (n *Node) readmitJoiner(ctx context.Context, id string) error {
	if err := n.catchUp(ctx, Linearizable); err != nil {
		return err
	}
	if row, err := n.machine.Node(id); err != nil || !row.GetBarred() {
		return err
	}
	return n.Readmit(ctx, id)
}

// barsRemoved reports whether a node that an admin removes is barred.
func (n *Node) barsRemoved() bool { return n.machine.TokensRequired() && n.machine.Version() >= 4 }

// isBarred reports whether a peer is barred. A node that does not lead may have an old state, so it believes a peer that
// knows more of the log.
func (n *Node) isBarred(row *pb.Node, at raftlog.Position, peer mux.Identity) bool {
	if !row.Barred || !n.machine.TokensRequired() {
		return false
	}
	_, following := n.leading()
	return following == nil || !at.Before(raftlog.Position{Index: peer.MemberAt, Term: peer.MemberTerm})
}

func barredError(id string) error {
	return fmt.Errorf("%w: kgs cluster readmit %s", fsm.ErrNodeBarred, id)
}

// notJoined returns the reason why the cluster does not let this node join, as an error for its clients.
func (n *Node) notJoined() error {
	if reason := n.outside.Load(); reason != nil {
		return fmt.Errorf("%w: %s", ErrNoLeader, *reason)
	}
	return nil
}
