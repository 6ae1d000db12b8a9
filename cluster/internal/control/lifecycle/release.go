package lifecycle

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// This file keeps an empty node from joining or founding a cluster with a peer whose release is too old. The node
// exits before it asks to join, so the older cluster does not gain a member that could never run. Once the node is
// a member, membership.Upgrader takes over the check for old releases.

// checkRelease returns an error unless a peer that has passed the handshake runs a supported release. It asks
// for the peer's status if the hello has no command set.
func (l *Loop) checkRelease(ctx context.Context, peer identity.Hello, addr string) error {
	if peer.Commands != 0 {
		return nil
	}

	status, err := l.Node.Status(ctx, mux.At(peer.NodeID, addr))
	if err != nil {
		return err
	}
	return peers.CheckRelease(status)
}

// findTooOld returns an error if a node that the settings name runs a release that is too old.
func (l *Loop) findTooOld() error {
	for _, c := range l.contacts {
		err := errors.Join(c.err, c.requestErr)
		if c.hasSay && errors.Is(err, identity.ErrOlderRelease) {
			return err
		}
	}
	return nil
}
