package redirect

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// isResolving reports whether a request comes from client.Resolve, of any release.
func isResolving(r *http.Request) bool {
	return (r.Method == http.MethodHead || strings.HasSuffix(r.URL.Path, "+")) && r.Header["X-Kgs-Timeout"] != nil
}

// visitedDomain returns the domain in which a public route looks for its key. Programs get the
// same domain as in the API, and a page can show the QR codes of all domains.
func (h *Handler) visitedDomain(ctx context.Context, c echo.Context, set *fsm.DomainSet) (string, error) {
	r := c.Request()
	if r.URL.RawQuery != "" && strings.HasPrefix(c.Path(), "/:key/qr") && c.QueryParam("domain") != "" {
		return h.Site.DomainName(r, c.QueryParam("domain"))
	}
	if !isResolving(r) {
		return h.Site.HostDomain(c, set), nil
	}
	if set != nil {
		respond.KeepPrivate(c)
	}
	if named := r.Header.Get("X-Kgs-Domain"); named != "" {
		return h.Site.DomainName(r, named)
	}
	if token := access.Token(r.Header); token != "" && set != nil {
		err := h.Access.Check(ctx, c, pb.Role_READ) // a revoked token must not fall back to the default domain
		return access.Bearer(c).Domain, err
	}

	return "", nil
}

// visitedLink finds the link that a visitor means by a key. The lookup may make this node catch
// up and learn of the visitor's domain; it is then repeated.
func (h *Handler) visitedLink(ctx context.Context, c echo.Context, key string) (id string, link *pb.Link, err error) {
	set := h.node.DomainSet()
	for again := true; ; again = false {
		domain, err := h.visitedDomain(ctx, c, set)
		if err != nil {
			return key, nil, err
		}
		id, link, err = h.node.Link(ctx, cluster.Local, fsm.LinkID(domain, key))
		now := h.node.DomainSet()
		if now == set || !again || err != nil && !errors.Is(err, fsm.ErrLinkNotFound) {
			if errors.Is(err, fsm.ErrLinkExpired) && now.IsDeleted(domain) {
				err = fsm.ErrLinkDeleted // like all its other links
			}
			return id, link, err
		}
		set = now
	}
}

// SendElsewhere redirects a visitor who has found no working link to their domain's target for
// that case, and reports whether there is one.
func (h *Handler) SendElsewhere(c echo.Context, why *problem.Kind) bool {
	r, set := c.Request(), h.node.DomainSet()
	if set == nil || request.IsMutation(r) || paths.IsAPI(r.URL.Path) || isResolving(r) {
		return false
	}

	row := set.Get(cmp.Or(h.Site.HostDomain(c, set), fsm.DefaultDomain))
	switch {
	case why == problem.NotFound && r.URL.Path != "/":
		return h.sendTo(c, row.GetUnknownPathUrl())
	case c.Path() != "/:key" || strings.HasSuffix(r.URL.Path, "+"):
	case why == problem.LinkNotFound:
		return h.sendTo(c, row.GetUnknownKeyUrl())
	case why == problem.LinkExpired, why == problem.LinkUsedUp:
		return h.sendTo(c, row.GetExpiredUrl())
	case why == problem.LinkPaused:
		return h.sendTo(c, row.GetPausedUrl())
	}

	return false
}

// serveDomainRoot handles GET / if that depends on the domain. Load balancers check the default
// domain, so it only redirects browsers. Other domains do not lead visitors to the web page.
func (h *Handler) serveDomainRoot(c echo.Context) (handled bool, err error) {
	set, byBrowser := h.node.DomainSet(), request.PrefersPage(c.Request().Header)
	domain := h.Site.HostDomain(c, set)
	switch {
	case domain == "":
		return byBrowser && h.sendTo(c, set.Get(fsm.DefaultDomain).GetRootUrl()), nil
	case h.sendTo(c, set.Get(domain).GetRootUrl()):
		return true, nil
	case byBrowser:
		return true, request.NotFound(c)
	}
	return false, nil
}

// sendTo redirects to a target of the visitor's domain, and reports whether there is one. The
// response is not cached, because the key may get a link, or its link may work again.
func (h *Handler) sendTo(c echo.Context, target string) bool {
	if placeholder.MatchString(target) {
		r := c.Request()
		host, _ := weburl.CutPort(h.Site.DefaultAuthority(r))
		target = fillIn(target, cmp.Or(h.Site.HostDomain(c, h.node.DomainSet()), host), originalPath(r))
		if h.Site.CheckTarget(target, r) != nil { // the path may lead back below the base URL, and so into a loop
			return false
		}
	}

	if target != "" {
		header := c.Response().Header()
		header["Location"], header["Cache-Control"] = []string{weburl.Location(target)}, respond.NoStore
		c.Response().WriteHeader(http.StatusFound)
	}
	return target != ""
}

// Root is GET /: a redirect to the page for browsers. Other clients, such as monitors, get the
// response of /readyz/redirects.
func (h *Handler) Root(ctx context.Context, c echo.Context) error {
	header := c.Response().Header()
	header["Vary"], header["Cache-Control"] = []string{"Accept"}, respond.NoStore
	if handled, err := h.serveDomainRoot(c); handled {
		return err
	}
	if !request.PrefersPage(c.Request().Header) {
		return h.Health.RedirectsReady(ctx, c)
	}

	to := "ui/"
	if path, _, _ := strings.Cut(c.Request().RequestURI, "?"); h.Site.Prefix() != "" && !strings.HasSuffix(path, "/") { // "/go"
		to = path[strings.LastIndexByte(path, '/')+1:] + "/ui/"
	}
	return c.Redirect(http.StatusFound, to)
}
