package site

import (
	"net/http"
	"strings"
)

// isSecure reports whether the client used HTTPS: with this node, or with the proxy in front of it. Without
// trusted proxies, any client may state its scheme. Like Host, the scheme only changes the short URLs in
// the response to that client.
func (s *Site) isSecure(r *http.Request) bool {
	if len(s.trusted) == 0 || s.trusts(peerAddress(r)) {
		schemes := r.Header["X-Forwarded-Proto"]
		if len(schemes) == 0 {
			schemes = forwarded(r.Header, "proto")
		}
		if len(schemes) > 0 {
			first, _, _ := strings.Cut(schemes[0], ",") // each proxy may append its own
			switch first = strings.TrimSpace(first); {
			case strings.EqualFold(first, "https"):
				return true
			case strings.EqualFold(first, "http"):
				return false
			}
		}
	}
	return r.TLS != nil
}

// forwarded returns the values of a parameter of the header Forwarded (RFC 7239), one for each proxy that sent
// it.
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

// forwardedHost returns the host that a trusted proxy reports, or "". Unlike the scheme, it selects a link, so
// the proxy must be configured. Only the last value is from that proxy.
func (s *Site) forwardedHost(r *http.Request) string {
	if len(s.trusted) == 0 {
		return ""
	}
	hosts := r.Header["X-Forwarded-Host"]
	if len(hosts) == 0 {
		hosts = forwarded(r.Header, "host")
	}
	if len(hosts) == 0 || !s.trusts(peerAddress(r)) {
		return ""
	}
	last := hosts[len(hosts)-1]
	return strings.TrimSpace(last[strings.LastIndexByte(last, ',')+1:])
}
