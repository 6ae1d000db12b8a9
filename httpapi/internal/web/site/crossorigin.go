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

// isRebound reports whether a request comes from a DNS rebinding attack: the page of another
// site, under a domain name that now resolves to this machine. The browser then considers the
// page to be of the node's own origin.
//
// Such a name contains a dot, is not one of ours, and is used with the node's own port at a
// loopback address. Other addresses require TLS, for which the attacker has no certificate, or
// --insecure. Requests through a proxy on this machine have another port or an https origin.
// Clients other than browsers send no Origin header with changes, and do not call themselves
// Mozilla.
func (s *Site) isRebound(r *http.Request) bool {
	byBrowser := strings.HasPrefix(r.Header.Get("Origin"), "http://")
	if r.Method == http.MethodGet || r.Method == http.MethodHead { // without an Origin
		// Some browsers let a page replace User-Agent, but still add Accept-Language. Node.js
		// sends that too, along with Sec-Fetch-Mode, which browsers only send to HTTPS and
		// localhost.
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
