package mux

import (
	"context"
	"net"
	"time"
)

// lookupTimeout bounds the resolution of one name.
const lookupTimeout = 2 * time.Second

// Lookup returns the IP addresses of a host. A nil Lookup resolves nothing.
type Lookup func(ctx context.Context, host string) ([]string, error)

// Expand resolves the host name in addr, and returns a HOST:PORT for each of its IP addresses. Use it for a name
// that may resolve to all nodes of the cluster. Dialing such a name directly would reach only the first node that
// listens, which may be the dialer itself.
//
// If the lookup fails or finds only one address, Expand returns addr unchanged. A later dial of addr then reports
// any error.
func (lookup Lookup) Expand(ctx context.Context, addr string) []string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || lookup == nil {
		return []string{addr}
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()

	ips, err := lookup(ctx, host)
	if err != nil || len(ips) < 2 {
		return []string{addr}
	}

	var addrs []string
	for _, ip := range ips {
		addrs = append(addrs, net.JoinHostPort(ip, port))
	}
	return addrs
}
