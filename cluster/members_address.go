package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/life"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// askJoiner checks that the joining node answers at its address, and asks it for the missing fields of the request.
func (n *Node) askJoiner(ctx context.Context, r *clusterpb.JoinRequest) error {
	status, err := n.ownStatus(), error(nil)
	if r.Id != n.cfg.NodeID || r.Cluster != n.cfg.ClusterAdvertise {
		n.client.ResetBackoff(r.Cluster) // the node may just have started, or been readmitted
		status, err = n.peers.StatusAt(ctx, r.Cluster)
	}
	if own := new(identity.Refusal); errors.As(err, &own) && own.Reason == identity.Itself {
		status, err = n.ownStatus(), nil
	}
	fix := "start it with --join first"
	if r.Listens {
		fix = "set its --cluster-addr, or --cluster-advertise, to an address that the other nodes can reach"
	}
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %s has not answered yet", ErrBusy, r.Cluster)
	case err != nil:
		return fmt.Errorf("%w: %s at %s does not answer (%v); %s", ErrRefused, r.Id, r.Cluster, err, fix)
	case r.Listens && (status.Node != r.Id || status.Disk != r.Disk):
		return fmt.Errorf("%w: %s says that it is at %s, but another node (%s) answers there; %s", ErrRefused, r.Id, r.Cluster, status.Node, fix)
	case status.Node != r.Id:
		return fmt.Errorf("%w: the node at %s is %s, not %s; correct the id or the address", ErrRefused, r.Cluster, status.Node, r.Id)
	}
	r.Disk, r.Commands, r.Http = status.Disk, status.Commands, cmp.Or(r.Http, status.Http)
	return nil
}

// checkReplaced returns an error if the member to replace is running at its address: then a copy of it has asked.
func (n *Node) checkReplaced(ctx context.Context, r *clusterpb.JoinRequest, at string) error {
	if at == "" || at == r.Cluster {
		return nil
	}
	if m := n.peers.Ask(ctx, raft.Server{ID: raft.ServerID(r.Id), Address: raft.ServerAddress(at)}); m.Status.GetDisk() == r.Replaces {
		return fmt.Errorf("%w: %s runs at %s, and this data directory is a copy of its own; delete the copy", ErrRefused, r.Id, at)
	}
	return nil
}

// checkAddress returns an error if the address belongs to another member, because raft would
// reject the node after it was recorded. It returns the node's current address, or "" if it is
// not a member.
func (n *Node) checkAddress(r *clusterpb.JoinRequest) (at string, err error) {
	servers, err := n.servers()
	if err != nil {
		return "", err
	}
	for _, s := range servers {
		if string(s.ID) == r.Id {
			at = string(s.Address)
		} else if string(s.Address) == r.Cluster {
			return "", fmt.Errorf("%w: %s is the address of %s; use the --cluster-advertise address of %s; if it replaces %s, remove that node first",
				ErrRefused, r.Cluster, s.ID, r.Id, s.ID)
		}
	}
	return at, nil
}

// vacate frees the address to which a member moves, if the member that has it is known to be elsewhere. Raft allows
// no address twice, so members that have swapped theirs would otherwise wait for each other.
func (n *Node) vacate(ctx context.Context, r *clusterpb.JoinRequest) error {
	return n.changeMembers(ctx, func() (func(uint64) error, error) {
		servers, err := n.servers()
		i := slices.IndexFunc(servers, func(s raft.Server) bool { return string(s.Address) == r.Cluster && string(s.ID) != r.Id })
		if err != nil || i < 0 || !n.life.IsElsewhere(string(servers[i].ID), r.Cluster) {
			return nil, err
		}
		id := servers[i].ID
		return func(term uint64) error {
			return n.reconfigure(term, func() raft.IndexFuture { // a voter stays one
				return n.raft.AddNonvoter(id, raft.ServerAddress(life.Vacated(string(id))), 0, changeTimeout)
			})
		}, nil
	})
}
