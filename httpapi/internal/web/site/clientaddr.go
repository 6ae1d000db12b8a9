package site

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// ClientAddress returns the address that a request comes from: the peer of the connection, or
// the client that a trusted proxy names in X-Forwarded-For or Forwarded. A proxy that writes
// one of them passes on the visitor's own text in the other, so neither counts if they
// disagree. The result is the zero Addr if the connection has no IP address.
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

// reportedClients returns the clients in X-Forwarded-For and Forwarded. A header that names
// only trusted proxies takes its client from the other one, because the outer proxies of a
// chain may not write it.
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

// clientIn returns the last untrusted address in the lines that the proxy at address has sent.
// Each proxy appends its own client, so a client can forge everything before that. If all
// addresses are trusted, it returns the first one and false. The search stops at an item that
// is not an address, and returns the proxy that sent it.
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

// ClientName returns ClientAddress for the log, with the port if the client is connected
// directly. If the headers disagree, it adds both clients, so that a visitor cannot hide behind
// the proxy.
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

// scheme returns the scheme that the client used: with this node, or with the proxy in front of
// it. Without trusted proxies, any client may state its scheme. Like Host, the scheme only
// changes the short URLs in the response to that client; see FixesShortURLs.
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

// reportedHosts returns the last host in X-Forwarded-Host and in Forwarded, as far as a trusted
// proxy has sent them. Unlike the scheme, the host selects a link, so the proxy must be
// configured.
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
