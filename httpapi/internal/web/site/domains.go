package site

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// domainAt returns the domain with this host, or "". Clients send hosts in ASCII.
func domainAt(set *fsm.DomainSet, authority string) string {
	if set == nil {
		return ""
	}
	if name := set.Get(hostName(authority)).GetName(); name != fsm.DefaultDomain {
		return name
	}
	return ""
}

// hostName returns the host of an authority in the form of a domain's name.
func hostName(authority string) string {
	host, _ := weburl.CutPort(authority)
	return strings.ToLower(strings.TrimSuffix(host, "."))
}

// servedAt returns the name of the domain whose links are served at authority (a host and a port), or "" for the
// default domain.
//
// The result can be a deleted domain, if that domain once had links. Suppose that somebody printed b.example/sale, and
// the domain b.example was deleted later. If the host fell back to the default domain, the printed URL could lead to an
// unrelated link named "sale". So the host falls back only if an admin has since configured b.example as one of this
// node's own hosts.
func (s *Site) servedAt(set *fsm.DomainSet, authority string) string {
	if domain := domainAt(set, authority); domain != "" || set == nil {
		return domain
	}
	if name := hostName(authority); set.IsDeleted(name) && !s.hasHost(name) {
		return name
	}
	return ""
}

// ServesDefaultOnceDeleted reports whether the host of a domain would serve the default domain after the domain's
// deletion. Otherwise the host would answer 404, see servedAt.
func (s *Site) ServesDefaultOnceDeleted(name string, hadLink bool) bool {
	return !hadLink || s.hasHost(name)
}

// HostDomain returns the domain of the host that a visitor has asked for. That may be a deleted domain,
// which has no links. Any other host that is not in set serves the default domain, "".
func (s *Site) HostDomain(c echo.Context, set *fsm.DomainSet) string {
	domain := s.servedAt(set, c.Request().Host)
	if domain != "" || set == nil {
		return domain
	}
	if allName(s.reportedHosts(c.Request()), c.Request().Host) {
		return ""
	}
	respond.KeepPrivate(c) // also in the default domain, whose link a cache would serve for all domains
	return s.servedAt(set, s.forwardedHost(c.Request()))
}

// DomainName returns the stored name for what a client calls a domain. The hosts of the default
// domain stand for it.
func (s *Site) DomainName(r *http.Request, text string) (string, error) {
	name, err := weburl.DomainName(text)
	if at, bad := weburl.ParseAuthority(text); bad == nil && s.node.DomainSet().Get(name) == nil {
		// If the request's host is a valid name, it may be a domain that this node does not
		// know yet. Only Shlink's clients depend on it.
		if _, isOwn := s.ownPaths[at]; isOwn && (err != nil || name == at.Host) ||
			(err != nil || paths.IsShlink(r.URL.Path)) && strings.EqualFold(text, s.DefaultAuthority(r)) {
			return fsm.DefaultDomain, nil
		}
	}
	return name, err
}

// ServesDefault reports whether short URLs of the default domain are known to have this host.
func (s *Site) ServesDefault(r *http.Request, name string) bool {
	shown, _ := weburl.DomainName(s.DefaultAuthority(r))
	return name == fsm.DefaultDomain || name == shown || s.hasHost(name)
}

// Serves reports whether a name in its stored form is the host of the base URL, or a domain
// that this node knows.
func (s *Site) Serves(name string) bool {
	return name == s.BaseHost() || domainAt(s.node.DomainSet(), name) != ""
}

// BaseHost returns the host of the base URL in the form of a domain's name. It is "" without a base URL, or if no
// domain can have that host, such as an IP address.
func (s *Site) BaseHost() string {
	base, err := url.Parse(s.baseURL)
	if err != nil {
		return ""
	}

	name, _ := weburl.DomainName(base.Host)
	if name == fsm.DefaultDomain {
		return ""
	}
	return name
}
