package site

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// ClientAddress returns the IP address that a request comes from. That is the peer of the connection or, if the peer is
// a trusted proxy, the client named in X-Forwarded-For or Forwarded. The result is the zero Addr if the connection has
// no IP address.
//
// If the two headers name different clients, ClientAddress returns the proxy's address. A proxy may write only one of
// the headers and pass the other on unchanged, so the visitor could have forged either.
func (s *Site) ClientAddress(r *http.Request) netip.Addr {
	peer := peerAddress(r)
	if !s.trusts(peer) {
		return peer
	}
	if one, other := s.reportedClients(r, peer); one == other {
		return one
	}
	return peer
}

// reportedClients returns the client's address twice: first according to X-Forwarded-For, and then according to
// Forwarded. The parameter proxy is the peer of the connection.
//
// Sometimes only one header names a client, and the other is absent or lists only trusted proxies. That happens if the
// outermost proxy, which alone sees the real client, writes just one of the headers. Both results then come from the
// header that names the client.
func (s *Site) reportedClients(r *http.Request, proxy netip.Addr) (legacy, standard netip.Addr) {
	lines := r.Header["X-Forwarded-For"]
	legacy, inLegacy := s.clientIn(lines, proxy)
	standard, inStandard := s.clientIn(forwarded(r.Header, "for"), proxy)
	switch {
	case inLegacy && inStandard:
		return legacy, standard
	case inStandard || len(lines) == 0:
		return standard, standard
	}
	return legacy, legacy
}

// clientIn returns the client's address from the lines of a forwarding header, such as X-Forwarded-For. The parameter
// "address" is the address of the trusted proxy that sent the request.
//
// Each proxy appends the address of its own peer, so clientIn reads from the end, and returns the first address that is
// not a trusted proxy. The client could have forged anything before that address. For example, if only 10.0.0.1 is
// trusted, the client in "1.1.1.1, 2.2.2.2, 10.0.0.1" is 2.2.2.2.
//
// If clientIn meets an item that is not an address, it returns the proxy that wrote the item. If all addresses are
// trusted, it returns the leftmost address and false.
func (s *Site) clientIn(lines []string, address netip.Addr) (_ netip.Addr, found bool) {
	for i := len(lines) - 1; i >= 0; i-- {
		for rest, more := lines[i], true; more; {
			var item string
			if comma := strings.LastIndexByte(rest, ','); comma >= 0 {
				rest, item = rest[:comma], rest[comma+1:]
			} else {
				item, more = rest, false
			}

			before := forwardedAddress(strings.Trim(item, " \t"))
			if !before.IsValid() {
				return address, true
			}

			address = before
			if !s.trusts(address) {
				return address, true
			}
		}
	}
	return address, false
}

// ClientName describes the client of a request for the log. It is ClientAddress, with the port if the client is
// connected directly. If X-Forwarded-For and Forwarded name different clients, the result shows the proxy and both
// clients, so that a visitor cannot hide behind the proxy by forging one header.
func (s *Site) ClientName(r *http.Request) string {
	peer := peerAddress(r)
	if !s.trusts(peer) {
		return r.RemoteAddr
	}
	legacy, standard := s.reportedClients(r, peer)
	if legacy != standard {
		return fmt.Sprintf("%s (X-Forwarded-For %s, Forwarded %s)", peer, legacy, standard)
	}
	return legacy.String()
}

func (s *Site) trusts(address netip.Addr) bool {
	return slices.ContainsFunc(s.trusted, func(proxies netip.Prefix) bool { return proxies.Contains(address) })
}

// peerAddress returns the address of the connection's peer.
func peerAddress(r *http.Request) netip.Addr {
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return netip.Addr{}
	}
	return unmapped(peer.Addr())
}

// forwardedAddress parses an item of X-Forwarded-For: an address with an optional port; IPv6
// may be in brackets. It returns the zero Addr if the item is invalid.
func forwardedAddress(item string) netip.Addr {
	if address, err := netip.ParseAddr(item); err == nil {
		return unmapped(address)
	}
	if withPort, err := netip.ParseAddrPort(item); err == nil {
		return unmapped(withPort.Addr())
	}
	if len(item) > 2 && item[0] == '[' && item[len(item)-1] == ']' {
		if address, err := netip.ParseAddr(item[1 : len(item)-1]); err == nil && address.Is6() {
			return unmapped(address)
		}
	}
	return netip.Addr{}
}

// unmapped returns an address in the form used for comparisons: IPv4-mapped IPv6 addresses
// become IPv4, and the zone is dropped because it only has a meaning on this machine.
func unmapped(address netip.Addr) netip.Addr { return address.Unmap().WithZone("") }

// Country returns the ISO 3166-1 code of the country that a request comes from, such as "DE",
// or "" if it is unknown.
func (s *Site) Country(r *http.Request) string {
	if s.countryOf == nil {
		return ""
	}
	return s.countryOf(s.ClientAddress(r))
}

// scheme returns "http" or "https", whichever the client used to reach this node or the proxy in front of it.
//
// If no trusted proxies are configured, scheme believes the forwarding headers of any client. That is harmless: like
// the Host header, the scheme affects only the short URLs in the response to that same client; see FixesShortURLs.
func (s *Site) scheme(r *http.Request) string {
	if len(s.trusted) == 0 || s.trusts(peerAddress(r)) {
		if schemes := slices.Concat(r.Header["X-Forwarded-Proto"], forwarded(r.Header, "proto")); len(schemes) > 0 {
			first, _, _ := strings.Cut(schemes[0], ",") // each proxy may append its own
			first = strings.TrimSpace(first)
			switch {
			case strings.EqualFold(first, "https"):
				return "https"
			case strings.EqualFold(first, "http"):
				return "http"
			}
		}
	}

	if r.TLS != nil {
		return "https"
	}
	return "http"
}

// forwarded returns the values of a parameter in the header Forwarded (RFC 7239), one for each
// proxy that sent it.
func forwarded(header http.Header, name string) (values []string) {
	for _, line := range header["Forwarded"] {
		for pair := range strings.FieldsFuncSeq(line, func(r rune) bool { return r == ',' || r == ';' }) {
			key, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
			if strings.EqualFold(key, name) {
				values = append(values, strings.Trim(value, `"`))
			}
		}
	}
	return values
}

// reportedHosts returns the last host in X-Forwarded-Host and the last host in Forwarded, if present. It returns nil
// unless the request comes from a configured trusted proxy. This is stricter than the method scheme, which believes any
// client if no proxies are configured. A forged host would matter more, because the host selects the domain, and so
// decides which link a key leads to.
func (s *Site) reportedHosts(r *http.Request) (hosts []string) {
	if len(s.trusted) == 0 || !s.trusts(peerAddress(r)) {
		return nil
	}
	for _, lines := range [][]string{r.Header["X-Forwarded-Host"], forwarded(r.Header, "host")} {
		if len(lines) > 0 {
			last := lines[len(lines)-1]
			hosts = append(hosts, strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:]))
		}
	}
	return hosts
}

// forwardedHost returns the host that a trusted proxy reports, or "". A proxy may also pass on
// what a visitor has sent, so it ignores a value that is no host, and headers that disagree.
func (s *Site) forwardedHost(r *http.Request) string {
	hosts := s.reportedHosts(r)
	if len(hosts) == 0 || !weburl.IsAuthority(hosts[0]) || !allName(hosts, hosts[0]) {
		return ""
	}
	return hosts[0]
}

// allName reports whether all hosts have the same name as authority, whatever their ports.
func allName(hosts []string, authority string) bool {
	want, _ := weburl.CutPort(authority)
	return !slices.ContainsFunc(hosts, func(host string) bool {
		name, _ := weburl.CutPort(host)
		return !strings.EqualFold(name, want)
	})
}
