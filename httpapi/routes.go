package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// handler handles the requests of a route. Its waits end with ctx. An error becomes the response.
type handler func(ctx context.Context, c echo.Context) error

// route is a line of the route table. Each GET route also serves HEAD.
type route struct {
	method, path string
	least        pb.Role // required role, see auth.go; public routes change nothing
	handler      handler
}

// The roles of the route table. Each role includes the ones above it.
const (
	public = pb.Role_NO_ROLE
	read   = pb.Role_READ
	keys   = pb.Role_KEYS
	write  = pb.Role_WRITE
	admin  = pb.Role_ADMIN
)

// apiRoutes are the routes whose first path segment is in apiSegments.
func (s *Server) apiRoutes() []route {
	return append(s.shlinkRoutes(), []route{
		{http.MethodPost, "/v1/keys", keys, s.takeKeys},
		{http.MethodPost, "/v1/keys/return", keys, s.returnKeys},
		{http.MethodGet, "/v1/keys/:key", read, s.inspectKey},

		{http.MethodPost, "/v1/links", write, s.createLink},
		{http.MethodGet, "/v1/links", read, s.listLinks},
		{http.MethodPost, "/v1/links/batch", write, s.createBatch},
		{http.MethodPost, "/v1/links/bulk/delete", write, s.bulkDelete},
		{http.MethodPost, "/v1/links/bulk/update", write, s.bulkUpdate},
		{http.MethodGet, "/v1/links/:key", read, s.getLink},
		{http.MethodGet, "/v1/links/:key/stats", read, s.linkStats},
		{http.MethodPatch, "/v1/links/:key", write, s.updateLink},
		{http.MethodDelete, "/v1/links/:key", write, s.deleteLink},

		{http.MethodGet, "/v1/visits", read, s.visitsOfLinks},
		{http.MethodGet, "/v1/visits/unknown", read, s.unknownVisits},
		{http.MethodDelete, "/v1/visits/unknown", write, s.deleteUnknownVisits},
		{http.MethodGet, "/v1/links/:key/visits", read, s.linkVisits},
		{http.MethodDelete, "/v1/links/:key/visits", write, s.deleteLinkVisits},

		{http.MethodGet, "/v1/tags", read, s.listTags},
		{http.MethodPost, "/v1/tags/rename", write, s.renameTag},
		{http.MethodPost, "/v1/tags/delete", write, s.deleteTag},

		{http.MethodGet, "/v1/watch", read, s.watchLinks},

		{http.MethodGet, "/v1/domains", read, s.listDomains},
		{http.MethodPost, "/v1/domains", admin, s.createDomain},
		{http.MethodGet, "/v1/domains/:name", read, s.getDomain},
		{http.MethodPatch, "/v1/domains/:name", admin, s.updateDomain},
		{http.MethodDelete, "/v1/domains/:name", admin, s.deleteDomain},

		{http.MethodGet, "/v1/keyspaces", read, s.listKeyspaces},
		{http.MethodPost, "/v1/keyspaces", admin, s.createKeyspace},
		{http.MethodGet, "/v1/keyspaces/:name", read, s.getKeyspace},
		{http.MethodPatch, "/v1/keyspaces/:name", admin, s.updateKeyspace},
		{http.MethodGet, "/v1/keyspaces/:name/unused", read, s.unusedRows},
		{http.MethodGet, "/v1/keyspaces/:name/used", read, s.usedRows},

		{http.MethodGet, "/v1/cluster", read, s.clusterStatus},
		{http.MethodGet, "/v1/cluster/watch", read, s.watchCluster},
		{http.MethodPost, "/v1/cluster/nodes", admin, s.joinNode},
		{http.MethodDelete, "/v1/cluster/nodes/:id", admin, s.removeNode},
		{http.MethodPost, "/v1/cluster/nodes/:id/readmit", admin, s.readmitNode},
		{http.MethodPost, "/v1/cluster/transfer", admin, s.transferLeader},
		{http.MethodPut, "/v1/cluster/clock", admin, s.setClock},
		{http.MethodGet, "/v1/cluster/snapshot", admin, s.saveSnapshot},
		{http.MethodPut, "/v1/cluster/snapshot", admin, s.restoreSnapshot},
		{http.MethodGet, "/v1/cluster/restores", admin, s.listRestores},
		{http.MethodGet, "/v1/cluster/restores/:id", admin, s.getRestore},
		{http.MethodDelete, "/v1/cluster/restores/:id", admin, s.cancelRestore},

		{http.MethodPost, "/v1/tokens", admin, s.createToken},
		{http.MethodGet, "/v1/tokens", admin, s.listTokens},
		{http.MethodGet, "/v1/tokens/self", read, s.ownToken},
		{http.MethodDelete, "/v1/tokens/:id", admin, s.revokeToken},

		{http.MethodPost, "/v1/webhooks", admin, s.createWebhook},
		{http.MethodGet, "/v1/webhooks", admin, s.listWebhooks},
		{http.MethodGet, "/v1/webhooks/:id", admin, s.getWebhook},
		{http.MethodPatch, "/v1/webhooks/:id", admin, s.updateWebhook},
		{http.MethodDelete, "/v1/webhooks/:id", admin, s.deleteWebhook},
		{http.MethodPost, "/v1/webhooks/:id/test", admin, s.testWebhook},
		{http.MethodPost, "/v1/webhooks/:id/rotate", admin, s.rotateWebhook},
		{http.MethodDelete, "/v1/webhooks/:id/backlog", admin, s.discardBacklog},

		{http.MethodGet, "/livez", public, s.livez},
		{http.MethodGet, "/readyz", public, s.readyz},
		{http.MethodGet, "/readyz/redirects", public, s.redirectsReady},
		{http.MethodGet, "/health", public, s.redirectsReady}, // monitors try /health and /healthz
		{http.MethodGet, "/healthz", public, s.redirectsReady},
		{http.MethodGet, "/metrics", read, s.metricsPage},

		{http.MethodGet, "/openapi.json", public, s.openAPIPage},
		{http.MethodGet, "/docs", public, s.docsPage},
		{http.MethodGet, "/robots.txt", public, s.robots},
		{http.MethodGet, "/favicon.ico", public, s.favicon},
		{http.MethodGet, "/ui", public, s.uiMoved},
		{http.MethodGet, "/ui/", public, s.uiFile},
		{http.MethodGet, "/ui/:file", public, s.uiFile},
	}...)
}

// keyRoutes are the routes whose first path segment is a link's key or empty.
func (s *Server) keyRoutes() []route {
	return []route{
		{http.MethodGet, "/", public, s.root},
		{http.MethodGet, "/:key", public, s.redirect}, // and /{key}+
		{http.MethodPost, "/:key", public, s.redirect},
		{http.MethodPut, "/:key", public, s.redirect},
		{http.MethodPatch, "/:key", public, s.redirect},
		{http.MethodDelete, "/:key", public, s.redirect},
		{http.MethodGet, "/:key/unlock", public, s.backToLink},
		{http.MethodPost, "/:key/unlock", public, s.unlock},
		{http.MethodGet, "/:key/qr", public, s.qrCode},
		{http.MethodGet, "/:key/qr-code", public, s.shlinkQRCode},
	}
}

// apiSegments are the first path segments that are not keys. They have a router of their own: a common one
// would treat GET /v1/keys, which is an invalid method, as a redirect for the key "v1/keys".
var apiSegments = map[string]bool{"v1": true, "rest": true, "livez": true, "readyz": true, "metrics": true, "ui": true,
	"openapi.json": true, "docs": true, "robots.txt": true, "favicon.ico": true, "health": true, "healthz": true}

// isAPI reports whether apiRoutes handles the path.
func isAPI(path string) bool {
	segment, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return apiSegments[segment] && (segment != "rest" || isShlink(path)) // "rest" may be an alias from an earlier version
}

// newRouter builds an echo instance. It wraps each handler once, because echo's middleware builds its chain
// for every request.
func (s *Server) newRouter(routes []route, unrouted *routeMetrics) *echo.Echo {
	e := echo.New()
	e.HTTPErrorHandler = func(err error, c echo.Context) { // only called for requests without a route
		start := time.Now()
		s.writeProblem(c, notRouted(c, err))
		s.finish(unrouted, c, start)
	}
	for _, r := range routes {
		if r.audited() {
			r.handler = s.auditing(r.handler)
		}
		e.Add(r.method, r.path, s.wrap(r.method, r))
		if r.method == http.MethodGet {
			e.Add(http.MethodHead, r.path, s.wrap(http.MethodHead, r))
		}
	}
	return e
}

// notRouted returns the problem for a request without a route.
func notRouted(c echo.Context, err error) error {
	switch {
	case errors.Is(err, echo.ErrNotFound) || !sameDepth(c):
		c.Response().Header().Del(echo.HeaderAllow)
		return errNoPage(c)
	case errors.Is(err, echo.ErrMethodNotAllowed):
		return refusef(kindMethodNotAllowed, "want %s", c.Response().Header().Get(echo.HeaderAllow))
	}
	return err
}

// sameDepth reports whether the path has as many segments as its route. Echo lets the last parameter of a
// route match the whole rest of the path.
func sameDepth(c echo.Context) bool {
	return strings.Count(c.Path(), "/") == strings.Count(echo.GetPath(c.Request()), "/")
}

func errNoPage(c echo.Context) error {
	return refusef(kindNotFound, "%.200q", c.Request().URL.Path)
}

// wrap adds what all routes have in common to a handler.
func (s *Server) wrap(method string, r route) echo.HandlerFunc {
	metrics := s.metrics.forRoute(method, r.path)
	tracer := s.tracer
	if !r.traced() {
		tracer = nil
	}
	return func(c echo.Context) error {
		start := time.Now()
		s.metrics.running.Inc()
		defer s.metrics.running.Dec()
		span := identify(c, tracer, method, r.path)
		if span != nil {
			defer func() { endSpan(span, c.Response().Status) }()
		}
		if err := s.call(c, start, r); err != nil {
			s.writeProblem(c, err)
		}
		s.finish(metrics, c, start)
		return nil
	}
}

// call checks that the client may send the request, then runs the handler with the request's deadline. It
// turns a panic into an error.
func (s *Server) call(c echo.Context, start time.Time, to route) (err error) {
	r := c.Request()
	if !sameDepth(c) {
		return errNoPage(c)
	}
	timeout, err := requestTimeout(r.Header)
	if err != nil {
		return err
	}
	ctx := withTimeout(c, start, timeout)
	defer ctx.release()
	defer func() {
		if fault := recover(); fault != nil {
			if fault == http.ErrAbortHandler { // the handler aborts the response
				panic(fault)
			}
			if c.Response().Committed { // a partial response must not look complete
				s.log.Error("panic", "path", loggedPath(r), "error", fault, "stack", string(debug.Stack()))
				panic(http.ErrAbortHandler)
			}
			err = fmt.Errorf("panic: %v\n%s", fault, debug.Stack())
		}
	}()
	if err := s.admit(ctx, c, to); err != nil {
		return err
	}
	if err := to.checkQuery(r); err != nil {
		return err
	}
	if to.least != public { // protected responses must not be cached
		c.Response().Header()["Cache-Control"] = noStore
		if err := s.enterDomain(ctx, c, to); err != nil {
			return err
		}
	}
	if guarded(c) && isMutation(r) {
		return to.handler(cluster.WithToken(ctx, requestToken(r.Header)), c)
	}
	return to.handler(ctx, c)
}

// admit refuses a request that the client may not send, or not now.
func (s *Server) admit(ctx context.Context, c echo.Context, to route) (err error) {
	valid := false
	if to.least != public {
		needed, fault := s.needsToken(ctx, c)
		switch {
		case fault != nil:
			err = fault
		case needed:
			valid, err = s.authorize(ctx, c, to.least)
		case s.pages.Check(c.Request()) != nil || s.isRebound(c.Request()):
			return errCrossOrigin
		}
	}
	if s.requestLimits != nil && to.limited() {
		if limited := s.limitRequest(c.Request(), valid); limited != nil {
			return limited
		}
	}
	return err
}

func (s *Server) finish(m *routeMetrics, c echo.Context, start time.Time) {
	elapsed := time.Since(start)
	m.observe(c.Response().Status, elapsed)
	if s.log.IsDebug() {
		r := c.Request()
		s.log.Debug("request", "method", r.Method, "path", loggedPath(r), "status", c.Response().Status,
			"bytes", c.Response().Size, "took", elapsed, "from", s.clientName(r), "request", requestID(c))
	}
}
