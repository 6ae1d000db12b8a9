package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// checkLoopback keeps an admin from adding a node on another machine while the leader has a loopback
// address. A node that adds itself has tried the address instead, which is also right behind NAT.
func (m *Manager) checkLoopback(ctx context.Context, r *clusterpb.JoinRequest) error {
	isFromAdmin := !r.Listens && r.Replaces == ""
	if !isFromAdmin {
		return nil
	}

	servers, err := m.cfg.Peers.Servers(peers.All)
	if err != nil {
		return err
	}
	for _, s := range servers {
		id, addr := string(s.ID), string(s.Address)
		if id == m.cfg.Self && peers.IsLoopback(addr) && isOtherMachine(ctx, r.Cluster) {
			return fmt.Errorf("%w: %s; if %s can reach it, start that node with --join",
				failure.ErrRefused, peers.ExplainLoopback(id, addr), r.Id)
		}
	}
	return nil
}

// isOtherMachine reports whether this machine is known to lack the host of addr. It binds a socket,
// because the systemd unit does not let a node list the interfaces.
func isOtherMachine(ctx context.Context, addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	socket, err := new(net.ListenConfig).ListenPacket(ctx, "udp", net.JoinHostPort(host, "0"))
	if err == nil {
		socket.Close()
	}
	return errors.Is(err, syscall.EADDRNOTAVAIL)
}
