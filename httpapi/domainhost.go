package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A visitor's domain is the host that they asked for. Any host that is not a domain serves the default domain.

// cutPort splits host[:port]. port includes the colon.
func cutPort(authority string) (host, port string) {
	if at := strings.LastIndexByte(authority, ':'); at > strings.LastIndexByte(authority, ']') {
		return authority[:at], authority[at:]
	}
	return authority, ""
}

// domainName returns the stored form of a domain's name: lower-case ASCII without a port or a final dot.
func domainName(text string) (string, error) {
	name, port := cutPort(text)
	_, err := canonicalPort(strings.TrimPrefix(port, ":"))
	if err == nil && !isPlainHost(name) && len(name) <= 4*fsm.MaxDomainName {
		name, err = hostProfile.ToASCII(name)
	}
	if name = strings.TrimSuffix(name, "."); err != nil || !fsm.IsDomainName(name) || endsInNumber(name) || name == "localhost" {
		return "", invalidf("domain %.80q: want a host name such as go.example.com, without a scheme or path, of at most %d characters", text, fsm.MaxDomainName).of("domain")
	}
	return name, nil
}

// domainAt returns the domain with this host, or "". Clients send hosts in ASCII.
func domainAt(set *fsm.DomainSet, authority string) string {
	if set == nil {
		return ""
	}
	host, _ := cutPort(authority)
	if name := set.Get(strings.ToLower(strings.TrimSuffix(host, "."))).GetName(); name != fsm.DefaultDomain {
		return name
	}
	return ""
}

// forwardedHost returns the host that a trusted proxy reports, or "". Unlike the scheme, it selects a link, so
// the proxy must be configured. Only the last value is from that proxy.
func (s *Server) forwardedHost(r *http.Request) string {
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

// hostDomain returns the domain that a visitor has asked for; "" is the default domain.
func (s *Server) hostDomain(c echo.Context, set *fsm.DomainSet) string {
	domain := domainAt(set, c.Request().Host)
	if domain != "" || set == nil {
		return domain
	}
	forwarded, _ := cutPort(s.forwardedHost(c.Request()))
	if host, _ := cutPort(c.Request().Host); forwarded != "" && !strings.EqualFold(forwarded, host) {
		keepPrivate(c) // also in the default domain, whose link a cache would serve for all domains
	}
	return domainAt(set, forwarded)
}

// keepPrivate keeps a response out of shared caches, which would store it for the wrong domain. Many of them
// ignore Vary.
func keepPrivate(c echo.Context) {
	header := c.Response().Header()
	c.Response().Before(func() {
		if rest, ok := strings.CutPrefix(header.Get("Cache-Control"), "public"); ok {
			header.Set("Cache-Control", "private"+rest)
		}
	})
}

// isResolving reports whether a request comes from client.Resolve, of any version.
func isResolving(r *http.Request) bool {
	return (r.Method == http.MethodHead || strings.HasSuffix(r.URL.Path, "+")) && r.Header["X-Kgs-Timeout"] != nil
}

// visitedDomain returns the domain in which a public route looks for its key. Programs get the same domain as in
// the API, and a page can show the QR codes of all domains.
func (s *Server) visitedDomain(ctx context.Context, c echo.Context, set *fsm.DomainSet) (string, error) {
	r := c.Request()
	if r.URL.RawQuery != "" && strings.HasPrefix(c.Path(), "/:key/qr") && c.QueryParam("domain") != "" {
		return s.readDomain(r, c.QueryParam("domain"))
	}
	if !isResolving(r) {
		return s.hostDomain(c, set), nil
	}
	if set != nil {
		keepPrivate(c)
	}
	if named := r.Header.Get("X-Kgs-Domain"); named != "" {
		c.Response().Header().Set("X-Kgs-Domain", named) // older nodes ignore the header
		return s.readDomain(r, named)
	}
	if token := requestToken(r.Header); token != "" && set != nil {
		if needed, err := s.needsToken(ctx, c); err != nil || !needed {
			return "", err
		}
		_, err := s.authorize(ctx, c, read) // a revoked token must not fall back to the default domain
		return bearerOf(c).Domain, err
	}
	return "", nil
}

// visitedLink finds the link that a visitor means by a key. The lookup may make this node catch up and learn of
// the visitor's domain; it is then repeated.
func (s *Server) visitedLink(ctx context.Context, c echo.Context, key string) (id string, link *pb.Link, err error) {
	set := s.service.DomainSet()
	for again := true; ; again = false {
		domain, err := s.visitedDomain(ctx, c, set)
		if err != nil {
			return key, nil, err
		}
		id, link, err = s.service.Link(ctx, cluster.Local, fsm.LinkID(domain, key))
		now := s.service.DomainSet()
		if now == set || !again || err != nil && !errors.Is(err, fsm.ErrLinkNotFound) {
			return id, link, err
		}
		set = now
	}
}

// domainURL returns the short URL of a link in another domain than the default one. Scheme and port are those of
// the default domain.
func (s *Server) domainURL(r *http.Request, domain, key string) string {
	scheme, rest, _ := strings.Cut(s.shortURL(r, ""), "://")
	authority, _, _ := strings.Cut(rest, "/")
	if s.baseURL == "" {
		authority = cmp.Or(s.forwardedHost(r), r.Host)
	}
	_, port := cutPort(authority)
	return scheme + "://" + domain + port + "/" + key
}

// defaultHost returns a host of the default domain, for nodes without a base URL.
func (s *Server) defaultHost(r *http.Request) string {
	if domainAt(s.service.DomainSet(), r.Host) == "" {
		return r.Host
	}
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		return local.String()
	}
	return "localhost"
}

// sendElsewhere redirects a visitor who has found nothing to their domain's target for that case, and reports
// whether there is one.
func (s *Server) sendElsewhere(c echo.Context, why *kind) bool {
	r, set := c.Request(), s.service.DomainSet()
	if set == nil || isMutation(r) || isAPI(r.URL.Path) || isResolving(r) {
		return false
	}
	row := set.Get(cmp.Or(s.hostDomain(c, set), fsm.DefaultDomain))
	switch {
	case why == kindNotFound:
		return sendTo(c, row.GetUnknownPathUrl())
	case why == kindLinkNotFound && c.Path() == "/:key" && !strings.HasSuffix(r.URL.Path, "+"):
		return sendTo(c, row.GetUnknownKeyUrl())
	}
	return false
}

// domainRoot handles GET / if that depends on the domain. Load balancers check the default domain, so it only
// redirects browsers. Other domains do not lead visitors to the web page.
func (s *Server) domainRoot(c echo.Context) (handled bool, err error) {
	set, byBrowser := s.service.DomainSet(), prefersPage(c.Request().Header)
	domain := s.hostDomain(c, set)
	switch {
	case domain == "":
		return byBrowser && sendTo(c, set.Get(fsm.DefaultDomain).GetRootUrl()), nil
	case sendTo(c, set.Get(domain).GetRootUrl()):
		return true, nil
	case byBrowser:
		return true, errNoPage(c)
	}
	return false, nil
}

// sendTo redirects unless target is "". The response is not cached, because the key may get a link.
func sendTo(c echo.Context, target string) bool {
	if target != "" {
		header := c.Response().Header()
		header["Location"], header["Cache-Control"] = []string{location(target)}, noStore
		c.Response().WriteHeader(http.StatusFound)
	}
	return target != ""
}
