package webhooks

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"syscall"
)

// guard keeps requests away from the networks around the node. Its elements are the exceptions.
type guard []netip.Prefix

var (
	// special are the networks without public receivers that package netip counts as global and
	// not private.
	special = []netip.Prefix{
		netip.MustParsePrefix("0.0.0.0/8"),
		netip.MustParsePrefix("100.64.0.0/10"),    // carrier-grade NAT, and many VPNs
		netip.MustParsePrefix("168.63.129.16/32"), // Azure's host agent
		netip.MustParsePrefix("192.0.0.0/24"),
		netip.MustParsePrefix("192.0.2.0/24"),
		netip.MustParsePrefix("192.88.99.0/24"),
		netip.MustParsePrefix("198.18.0.0/15"),
		netip.MustParsePrefix("198.51.100.0/24"),
		netip.MustParsePrefix("203.0.113.0/24"),
		netip.MustParsePrefix("240.0.0.0/4"),
		netip.MustParsePrefix("2001::/23"), // includes Teredo, which leads to any IPv4 address
		netip.MustParsePrefix("2001:db8::/32"),
		netip.MustParsePrefix("2002::/16"), // 6to4, likewise
		netip.MustParsePrefix("3fff::/20"),
	}
	global6 = netip.MustParsePrefix("2000::/3")
	nat64   = netip.MustParsePrefix("64:ff9b::/96")
)

// check returns an error unless the address is public or allowed.
func (g guard) check(addr netip.Addr) error {
	addr = addr.WithZone("").Unmap()
	if nat64.Contains(addr) {
		addr, _ = netip.AddrFromSlice(addr.AsSlice()[12:])
	}

	has := func(p netip.Prefix) bool { return p.Contains(addr) }
	public := addr.IsGlobalUnicast() &&
		!addr.IsPrivate() &&
		(addr.Is4() || has(global6)) &&
		!slices.ContainsFunc(special, has)
	if public || slices.ContainsFunc(g, has) {
		return nil
	}
	return fmt.Errorf("%s is not a public address; to allow it, add it to --webhook-allow (KGS_WEBHOOK_ALLOW) on every node", addr)
}

// checkHost reports early that requests to a host would be refused. It does not resolve names,
// whose addresses can change.
func (g guard) checkHost(host string) error {
	if strings.EqualFold(host, "localhost") && g.check(netip.IPv6Loopback()) != nil {
		host = "127.0.0.1"
	}
	if addr, err := netip.ParseAddr(host); err == nil {
		return g.check(addr)
	}
	return nil
}

// control is a net.Dialer's Control. It sees the address of each connection attempt, so DNS
// cannot trick it.
func (g guard) control(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return err
	}
	return g.check(to.Addr())
}
