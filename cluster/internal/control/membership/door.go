package membership

import (
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Without TLS, a node cannot tell a new member from a stranger who wants its data and an admin token. This file keeps
// such a node from admitting anybody while it requires tokens.

// isClosed reports whether this node admits no new member.
func (m *Manager) isClosed() bool {
	return m.cfg.UntrustedPort && (m.cfg.RequiresTokens || m.cfg.Machine.TokensRequired())
}

func (m *Manager) explainClosed() string {
	return fmt.Sprintf("%s requires tokens and has no TLS, so it admits no new member, because anybody could join and become an admin; "+
		"restart the members with TLS (see 'kgs help tls init'), or with --insecure if you trust everybody who can reach their cluster port", m.cfg.Self)
}

// checkAdmission refuses a request from a node that is no member, if this node admits none. Members can still move,
// and rejoin.
func (m *Manager) checkAdmission(r *clusterpb.JoinRequest) error {
	if !m.isClosed() {
		return nil
	}

	isMember, err := m.isMember(r.Id)
	if err != nil || isMember {
		return err
	}
	return fmt.Errorf("%w: %s", failure.ErrRefused, m.explainClosed())
}

// CheckCaller refuses a connection to a single node that admits no new member. Such a node has no use for its
// cluster port, on which a stranger could also propose commands.
//
// A caller that shows the random disk id of this node or of a former member passes on to the usual checks. So a
// removed node still learns that it must stop, and the two sides of a split brain still notice each other.
func (m *Manager) CheckCaller(peer mux.Identity) error {
	if !m.cfg.IsOnlyFounder || !m.isClosed() {
		return nil
	}

	servers, err := m.cfg.Peers.Servers(peers.All)
	if err != nil || len(servers) > 1 {
		return err
	}

	row, err := m.cfg.Machine.Node(peer.NodeID)
	if err != nil {
		return err
	}
	isKnown := peer.DiskID != "" && (peer.DiskID == row.GetDiskId() || peer.DiskID == m.cfg.Disk)
	if isKnown {
		return nil
	}
	return errors.New(m.explainClosed())
}

func (m *Manager) isMember(id string) (bool, error) {
	servers, err := m.cfg.Peers.Servers(peers.All)
	return slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == id }), err
}
