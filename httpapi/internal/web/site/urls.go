package site

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// Prefix returns the path of the base URL, such as "/go", or "".
func (s *Site) Prefix() string { return s.prefix }

// ShortURL returns the short URL of a link, as the client of r should see it.
func (s *Site) ShortURL(r *http.Request, id string) string {
	domain, key := fsm.SplitID(id)
	if domain != "" {
		return s.domainURL(r, domain, key)
	}
	if s.baseURL != "" {
		return s.baseURL + "/" + key
	}

	host := s.defaultHost(r)
	if key != "" {
		s.shown.add(host)
	}
	return s.scheme(r) + "://" + host + "/" + key
}

// FixesShortURLs reports whether short URLs are the same for all clients. If not, they depend
// on headers that a shared cache does not compare.
func (s *Site) FixesShortURLs() bool { return s.baseURL != "" }

// domainURL returns the short URL of a link in another domain than the default one. Scheme and
// port are those of the default domain.
func (s *Site) domainURL(r *http.Request, domain, key string) string {
	scheme, _, _ := strings.Cut(s.ShortURL(r, ""), "://")
	return scheme + "://" + domain + s.domainPort(r) + "/" + key
}

// domainPort returns the port in the short URLs of added domains, with its colon, or "".
func (s *Site) domainPort(r *http.Request) string {
	authority := s.usedHost(r)
	if s.baseURL != "" {
		authority = s.DefaultAuthority(r)
	}
	_, port := weburl.CutPort(authority)
	if _, err := weburl.CanonicalPort(strings.TrimPrefix(port, ":")); err != nil {
		return ""
	}
	return port
}

// usedHost returns the host and port that the client has connected to.
func (s *Site) usedHost(r *http.Request) string { return cmp.Or(s.forwardedHost(r), r.Host) }

// defaultHost returns a host of the default domain, for nodes without a base URL.
func (s *Site) defaultHost(r *http.Request) string {
	for _, host := range [...]string{s.usedHost(r), r.Host} {
		if s.servedAt(s.node.DomainSet(), host) == "" {
			return host
		}
	}
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		return local.String()
	}
	return s.ownHost
}

// DefaultAuthority returns the host and port of the default domain.
func (s *Site) DefaultAuthority(r *http.Request) string {
	_, rest, _ := strings.Cut(s.ShortURL(r, ""), "://")
	domain, _, _ := strings.Cut(rest, "/")
	return domain
}

// Origin returns the scheme and host through which a request has reached this service.
func (s *Site) Origin(r *http.Request) string {
	return s.scheme(r) + "://" + strings.ToValidUTF8(s.usedHost(r), "")
}

// RequestAt is the inverse of Origin: it returns a request through this scheme and host.
func RequestAt(origin string) *http.Request {
	scheme, host, _ := strings.Cut(origin, "://")
	r := &http.Request{Host: host, URL: &url.URL{}}
	if scheme == "https" {
		r.TLS = &tls.ConnectionState{}
	}
	return r
}

// IDOfShortURL recognizes a short URL of this service, with or without its scheme.
func (s *Site) IDOfShortURL(word string, r *http.Request) (key string, ok bool) {
	if end := strings.IndexAny(word, "?#"); end >= 0 {
		word = word[:end]
	}
	if scheme, rest, ok := strings.Cut(word, "://"); ok && !strings.Contains(scheme, "/") {
		word = rest
	}

	host, path, _ := strings.Cut(word, "/")
	if domain, _ := weburl.DomainName(host); domainAt(s.node.DomainSet(), domain) != "" {
		key = strings.TrimRight(path, "/+.")
		return fsm.LinkID(domain, key), paths.IsKey(key)
	}

	at, err := weburl.ParseAuthority(host)
	here, _ := weburl.ParseAuthority(r.Host)
	shown, _ := weburl.ParseAuthority(s.DefaultAuthority(r))
	prefix, isOwn := s.ownPaths[at]
	key, ok = strings.CutPrefix("/"+strings.TrimRight(path, "/+."), prefix+"/")
	return key, ok && err == nil && (isOwn || at == here || at == shown) && paths.IsKey(key)
}
