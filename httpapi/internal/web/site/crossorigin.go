package site

import (
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// IsCrossOrigin reports whether a browser sends the request on behalf of another site's page.
func (s *Site) IsCrossOrigin(r *http.Request) bool {
	return s.pages.Check(r) != nil || s.isRebound(r)
}

// isRebound reports whether a request comes from a DNS rebinding attack. In such an attack, a browser loads the page of
// another site, whose domain name is then made to resolve to this machine. The browser now treats the node as the
// page's own origin, and lets the page call the API.
//
// A request counts as such an attack if all of these hold:
//
//   - It comes from a browser. A GET or HEAD is recognized mainly by its User-Agent, and any other request by its
//     Origin header, which other clients do not send.
//   - It arrived at a loopback address. Other addresses need no check: there the node either uses TLS, for which the
//     attacker has no certificate, or the admin has accepted the risk with --insecure.
//   - Its Host header has the port that the node listens on. This exempts requests through a proxy on this machine,
//     which have another port or an https origin.
//   - The name in its Host header could belong to an attacker. That is not true of IP addresses, local names such as
//     "localhost", and this service's own names (see isOwnHost).
func (s *Site) isRebound(r *http.Request) bool {
	byBrowser := strings.HasPrefix(r.Header.Get("Origin"), "http://")
	if r.Method == http.MethodGet || r.Method == http.MethodHead { // without an Origin
		// A request counts as a browser's if its User-Agent starts with "Mozilla/". Some browsers let a page replace
		// the User-Agent, so a second sign is Accept-Language without Sec-Fetch-Mode. The lack of Sec-Fetch-Mode tells
		// a browser from Node.js, which sends both headers. Browsers send Sec-Fetch-Mode only to HTTPS sites and
		// localhost, and the attacker's site is neither.
		byBrowser = strings.HasPrefix(r.UserAgent(), "Mozilla/") ||
			r.Header["Accept-Language"] != nil && r.Header["Sec-Fetch-Mode"] == nil
	}

	if !byBrowser {
		return false
	}

	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	if !ok || !local.IP.IsLoopback() {
		return false
	}

	here, err := weburl.ParseAuthority(r.Host)
	port, _ := weburl.CanonicalPort(strconv.Itoa(local.Port))
	return err == nil && here.Port == port && !s.isOwnHost(here.Host)
}

// isOwnHost reports whether no attacker can own the host name. Added domains do not count:
// their DNS may belong to a customer.
func (s *Site) isOwnHost(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return true
	}
	switch host[strings.LastIndexByte(host, '.'):] {
	case ".local", ".internal", ".test": // not delegated in the public DNS
		return true
	}
	name, _ := os.Hostname()
	return s.hasHost(host) || strings.EqualFold(name, host)
}
