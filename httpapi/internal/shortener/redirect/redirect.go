package redirect

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/rules"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/visits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// cachedHour is for permanent redirects: browsers may cache them for an hour.
var cachedHour = []string{"public, max-age=3600"}

// Follow is GET and HEAD /{key}, the most frequent request. It is answered from this node's own
// state, on followers as well. Some links also redirect other methods.
func (h *Handler) Follow(ctx context.Context, c echo.Context) error {
	key, r := request.PathParam(c, "key"), c.Request()
	if paths.IsKey(key) {
		return h.followKey(ctx, c, r, key)
	}

	// The path may still contain a key. A plus after it asks for the preview.
	bare, wantsPreview := strings.CutSuffix(paths.BareKey(key), "+")
	switch {
	case !paths.IsKey(bare):
		return problem.LinkNotFound.Errorf("%.80q", key)
	case !wantsPreview:
		return h.followKey(ctx, c, r, bare)
	case request.IsMutation(r):
		return errOnlyRead(c)
	}
	return h.preview(ctx, c, bare)
}

// followKey looks up the link of a well-formed key, counts the visit, and redirects.
func (h *Handler) followKey(ctx context.Context, c echo.Context, r *http.Request, key string) error {
	if request.IsMutation(r) {
		if err := h.checkMethod(ctx, c, key); err != nil {
			return err
		}
	}

	isVisit := r.Method != http.MethodHead
	key, link, err := h.lookUp(ctx, c, key, isVisit)
	if err != nil {
		if r.URL.Path == h.Site.Prefix() && errors.Is(err, fsm.ErrLinkNotFound) {
			return h.Root(ctx, c)
		}
		return err
	}
	if link.PasswordHash != "" {
		return askPassword(r, key)
	}

	if isVisit {
		isUninvited := link.MaxVisits != 0 && h.Visits.IsUninvited(r)
		if !isUninvited && h.needsButton(r, link) { // the button counts the visit
			return h.showPreview(c, key, link)
		}

		h.Visits.Count(key, r.Header, h.Site.Country(r), h.node.Now())
		if isUninvited {
			return h.deferVisit(c, key, link)
		}
	}

	// HEAD uses up no visit, so it must not tell everybody the target of a link with a limit.
	header := c.Response().Header()
	if isVisit || link.MaxVisits == 0 || h.Access.MayRead(ctx, c, key) {
		h.setLocation(header, r, link)
	}

	status := linkjson.RedirectStatus(link)
	setCaching(header, link, status)
	if request.IsMutation(r) {
		request.KeepBody(c)
		defer request.DiscardBody(c, h.Drain)
	}
	c.Response().WriteHeader(status)
	return nil
}

// setLocation names the target of a link for this request.
func (h *Handler) setLocation(header http.Header, r *http.Request, link *pb.Link) {
	target := h.destination(r, link)
	header["Location"] = []string{weburl.Location(passQuery(r, link, target))}

	// client.Resolve needs the target as it is stored.
	if r.Method == http.MethodHead && !weburl.IsURI(target) {
		header["X-Kgs-Target"] = []string{url.PathEscape(target)}
	}
}

// deferVisit responds to a bot or a prefetching browser that requests a link with a visit limit. It does not redirect,
// so that the link's limited visits are saved for people. A bot gets the preview page. A prefetch gets an error, so
// that the browser repeats the request when its user really clicks.
func (h *Handler) deferVisit(c echo.Context, key string, link *pb.Link) error {
	if visits.IsPrefetch(c.Request().Header) {
		return problem.PrefetchRefused.Errorf("%s", fsm.LinkName(key))
	}
	return h.showPreview(c, key, link)
}

// checkMethod refuses a link with a 301 or 302 redirect, because clients may follow these with
// a GET and drop the body.
func (h *Handler) checkMethod(ctx context.Context, c echo.Context, key string) error {
	key, link, err := h.lookUp(ctx, c, key, false)
	if err != nil {
		return err
	}
	if link.PasswordHash != "" {
		return askPassword(c.Request(), key)
	}
	if status := linkjson.RedirectStatus(link); status != http.StatusTemporaryRedirect &&
		status != http.StatusPermanentRedirect {
		return errOnlyRead(c)
	}
	return nil
}

func errOnlyRead(c echo.Context) error {
	c.Response().Header()[echo.HeaderAllow] = []string{"GET, HEAD"}
	return problem.MethodNotAllowed.Errorf("want GET or HEAD; only links with redirect 307 or 308 accept other methods")
}

// passQuery adds the query of the request to a target of the link, if the link forwards queries.
func passQuery(r *http.Request, link *pb.Link, target string) string {
	if link.ForwardQuery && r.URL.RawQuery != "" {
		return weburl.WithQuery(target, r.URL.RawQuery)
	}
	return target
}

// destination returns the URL of the first rule that applies to the request, or else that of
// the link.
func (h *Handler) destination(r *http.Request, link *pb.Link) string {
	if len(link.Rules) > 0 {
		if rule := rules.First(link.Rules, r, h.node.Now().UnixMilli(), h.Site.Country); rule != nil {
			return rule.Url
		}
	}
	return link.Url
}

// privateHour keeps a response out of shared caches, because many of them ignore Vary or the query.
var privateHour = []string{"private, max-age=3600"}

// setCaching says who may store the redirect of a link, and for which requests.
func setCaching(header http.Header, link *pb.Link, status int) {
	control := cachedHour
	if len(link.Rules) > 0 {
		needs := rules.NeedsOf(link.Rules)
		if vary := needs.Vary(); vary != "" {
			header["Vary"] = []string{vary}
		}

		control = privateHour
		if needs.Country || needs.Time { // Vary cannot name these
			control = respond.NoStore
		}
	}

	if linkjson.IsLimited(link) || status != http.StatusMovedPermanently && status != http.StatusPermanentRedirect {
		control = respond.NoStore
	}
	header["Cache-Control"] = control
}
