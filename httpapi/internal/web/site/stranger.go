package site

import (
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// SignOfStranger looks for a sign that a request may come from another machine, directly or through a proxy. It returns
// a description of the first sign, such as "uses HTTP/1.0, as proxies do", or "" if there is none. A proxy that only
// passes on bytes leaves no sign.
func SignOfStranger(r *http.Request) string {
	if peer := peerAddress(r); peer.IsValid() && !peer.IsLoopback() { // a Unix socket has no address
		return "comes from " + peer.String()
	}
	for name := range r.Header {
		if isForwardingHeader(name) {
			return "has the header " + name + " of a proxy"
		}
	}

	// Before version 1.29.7, a bare proxy_pass of nginx speaks HTTP/1.0. It adds no header, and puts
	// the node's address into Host.
	if !r.ProtoAtLeast(1, 1) {
		return "uses HTTP/1.0, as proxies do"
	}
	if r.Host != "" && !namesThisMachine(r) { // a call within the program may have no Host
		return "has the Host of a proxy"
	}
	return ""
}

// isForwardingHeader reports whether proxies or CDNs add the header with this canonical name.
func isForwardingHeader(name string) bool {
	switch name {
	case "Forwarded", "Via", "X-Real-Ip", "X-Client-Ip", "True-Client-Ip", "Cf-Connecting-Ip", "Cdn-Loop":
		return true
	}
	return strings.HasPrefix(name, "X-Forwarded-")
}

// namesThisMachine reports whether the Host header of a request suggests that the caller did not come through a proxy.
// Most proxies pass on the site's public name, such as example.com. So the result is true in two cases:
//   - Host has the node's own port, as in n1:8080.
//   - Host is a loopback name or address with any port, as in localhost:9000. The port can differ from the node's if
//     the caller uses a tunnel, such as ssh -L.
func namesThisMachine(r *http.Request) bool {
	host, port := weburl.CutPort(r.Host)
	if own, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr); ok && port == ":"+strconv.Itoa(own.Port) {
		return true
	}

	if address, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return unmapped(address).IsLoopback()
	}
	name := strings.TrimSuffix(strings.ToLower(host), ".")
	return name == "localhost" || strings.HasSuffix(name, ".localhost") // RFC 6761, section 6.3
}
