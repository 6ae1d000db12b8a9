package site

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/weburl"
)

// ClientAddress returns the address that a request comes from. That is the peer of the connection, unless the
// peer is a trusted proxy. Then it is the last untrusted address in X-Forwarded-For or, without that header, in
// Forwarded. Each proxy appends the address of its own client, so a client can forge everything before that
// address. If all addresses are trusted, it is the first one. The search stops at an item that is not an address
// and returns the proxy that sent it. The result is the zero Addr if the connection has no IP address.
func (s *Site) ClientAddress(r *http.Request) netip.Addr {
	address := peerAddress(r)
	if !s.trusts(address) {
		return address
	}
	lines := forwarded(r.Header, "X-Forwarded-For", "for")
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
				return address
			}
			if address = before; !s.trusts(address) {
				return address
			}
		}
	}
	return address
}

// ClientName returns ClientAddress for the log, with the port if the client is connected directly.
func (s *Site) ClientName(r *http.Request) string {
	if len(s.trusted) == 0 || !s.trusts(peerAddress(r)) {
		return r.RemoteAddr
	}
	return s.ClientAddress(r).String()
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

// forwardedAddress parses an item of X-Forwarded-For: an address with an optional port; IPv6 may be in
// brackets. It returns the zero Addr if the item is invalid.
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

// unmapped returns an address in the form used for comparisons: IPv4-mapped IPv6 addresses become IPv4, and
// the zone is dropped because it only has a meaning on this machine.
func unmapped(address netip.Addr) netip.Addr { return address.Unmap().WithZone("") }

// Country returns the ISO 3166-1 code of the country that a request comes from, such as "DE", or "" if it is
// unknown.
func (s *Site) Country(r *http.Request) string {
	if s.countryOf == nil {
		return ""
	}
	return s.countryOf(s.ClientAddress(r))
}

// scheme returns the scheme that the client used: with this node, or with the proxy in front of it. Without
// trusted proxies, any client may state its scheme. Like Host, the scheme only changes the short URLs in
// the response to that client; see FixesShortURLs.
func (s *Site) scheme(r *http.Request) string {
	if len(s.trusted) == 0 || s.trusts(peerAddress(r)) {
		if schemes := forwarded(r.Header, "X-Forwarded-Proto", "proto"); len(schemes) > 0 {
			first, _, _ := strings.Cut(schemes[0], ",") // each proxy may append its own
			switch first = strings.TrimSpace(first); {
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

// forwarded returns the lines of an X-Forwarded header. Without any, it returns the values of the same parameter in the
// header Forwarded (RFC 7239), one for each proxy that sent it.
func forwarded(header http.Header, xHeader, name string) (values []string) {
	if lines := header[xHeader]; len(lines) > 0 {
		return lines
	}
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

// forwardedHost returns the host that a trusted proxy reports, or "". Unlike the scheme, it selects a link, so
// the proxy must be configured. Only the last value is from that proxy. A proxy may also pass on what a visitor
// has sent, so a value that is no host is ignored.
func (s *Site) forwardedHost(r *http.Request) string {
	if len(s.trusted) == 0 {
		return ""
	}
	hosts := forwarded(r.Header, "X-Forwarded-Host", "host")
	if len(hosts) == 0 || !s.trusts(peerAddress(r)) {
		return ""
	}
	last := hosts[len(hosts)-1]
	last = strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:])
	if !weburl.IsAuthority(last) {
		return ""
	}
	return last
}
