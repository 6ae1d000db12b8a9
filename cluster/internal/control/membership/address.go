package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/control/lifecycle"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// probeJoiner checks that the joining node answers at its address, and asks it for the missing
// fields of the request.
func (m *Manager) probeJoiner(ctx context.Context, r *clusterpb.JoinRequest) error {
	status, err := m.cfg.OwnStatus(), error(nil)
	if r.Id != m.cfg.Self || r.Cluster != m.cfg.Address {
		m.cfg.Client.ResetBackoff(r.Cluster) // the node may just have started, or been readmitted
		status, err = m.cfg.Peers.StatusAt(ctx, r.Cluster)

		// Another node may get this address while the process that has answered still runs. After a timeout,
		// the connection stays: a distant node may only answer in time without a dial.
		if err == nil {
			m.cfg.Client.HangUp(r.Cluster)
		}
	}
	if own := new(identity.Refusal); errors.As(err, &own) && own.Reason == identity.SelfDial {
		status, err = m.cfg.OwnStatus(), nil
	}

	fix := "check the address, and that the node runs; a new node that is started with --join adds itself"
	if r.Listens {
		fix = "set its --cluster-addr, or --cluster-advertise, to an address that the other nodes can reach"
	}

	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%w: %s has not answered yet", failure.ErrBusy, r.Cluster)
	case mux.IsOtherProtocol(err):
		return fmt.Errorf("%w: %s is not a cluster port; use the port of %s's --cluster-addr, not its HTTP port", failure.ErrRefused, r.Cluster, r.Id)
	case err != nil:
		return fmt.Errorf("%w: %s at %s does not answer (%s); %s", failure.ErrRefused, r.Id, r.Cluster, peers.Cause(err), fix)
	case r.Listens && (status.Node != r.Id || status.Disk != r.Disk):
		return fmt.Errorf("%w: %s says that it is at %s, but another node (%s) answers there; %s", failure.ErrRefused, r.Id, r.Cluster, status.Node, fix)
	case status.Node != r.Id:
		return fmt.Errorf("%w: the node at %s is %s, not %s; correct the id or the address", failure.ErrRefused, r.Cluster, status.Node, r.Id)
	}

	r.Disk, r.Commands, r.Http = status.Disk, status.Commands, cmp.Or(r.Http, status.Http)
	return nil
}

// checkReplaced returns an error if the member to replace is running at its address: then a
// copy of it has asked.
func (m *Manager) checkReplaced(ctx context.Context, r *clusterpb.JoinRequest, at string) error {
	if at == "" || at == r.Cluster {
		return nil
	}
	if member := m.cfg.Peers.Ask(ctx, raft.Server{ID: raft.ServerID(r.Id), Address: raft.ServerAddress(at)}); member.Status.GetDisk() == r.Replaces {
		return fmt.Errorf("%w: %s runs at %s, and this data directory is a copy of its own; delete the copy", failure.ErrRefused, r.Id, at)
	}
	return nil
}

// checkAddress returns an error if the address in a join request belongs to another member. Otherwise it returns
// the joining node's current address in raft's configuration, or "" if the node is not a member.
//
// Raft rejects a duplicate address too, but too late: by then, the join has already recorded the node in the table
// of nodes.
func (m *Manager) checkAddress(r *clusterpb.JoinRequest) (at string, err error) {
	servers, err := m.cfg.Peers.Servers(peers.All)
	if err != nil {
		return "", err
	}

	for _, s := range servers {
		if string(s.ID) == r.Id {
			at = string(s.Address)
		} else if string(s.Address) == r.Cluster {
			return "", fmt.Errorf("%w: %s is the address of %s; use the --cluster-advertise address of %s; if it replaces %s, remove that node first",
				failure.ErrRefused, r.Cluster, s.ID, r.Id, s.ID)
		}
	}
	return at, nil
}

// vacate frees the address to which a member asks to move. Raft's configuration may still list another member at
// that address. If that other member is known to have moved away, vacate gives it a placeholder address.
//
// Raft does not allow two members with the same address. So without vacate, if n1 and n2 swapped addresses, each
// would wait forever for the other to move first.
func (m *Manager) vacate(ctx context.Context, r *clusterpb.JoinRequest) error {
	return m.changeAlone(ctx, func() (func(uint64) error, error) {
		servers, err := m.cfg.Peers.Servers(peers.All)
		i := slices.IndexFunc(servers, func(s raft.Server) bool {
			return string(s.Address) == r.Cluster && string(s.ID) != r.Id
		})
		if err != nil || i < 0 || !m.cfg.Lifecycle.IsElsewhere(string(servers[i].ID), r.Cluster) {
			return nil, err
		}

		id := servers[i].ID
		return func(term uint64) error {
			return m.reconfigure(term, func() raft.IndexFuture { // a voter stays one
				return m.cfg.Raft.AddNonvoter(id, raft.ServerAddress(lifecycle.Vacated(string(id))), 0, changeTimeout)
			})
		}, nil
	})
}
