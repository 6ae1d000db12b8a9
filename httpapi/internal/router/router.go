// Package router passes a request to the handler of its route, and does the work that all routes share.
//
// Each request passes these steps in order:
//
//  1. The router cleans the path, and uses it to select a [Route]. Cleaning removes the base URL's prefix,
//     repeated slashes at the start, and text that another program has appended to a short link.
//  2. The request gets its id, its tracing span and its deadline. The router refuses paths and headers that
//     are too long.
//  3. Package access checks the request's token and role, and the rate limit.
//  4. The router refuses query parameters that are unknown or too long, and package access determines which domain
//     of short links the request applies to.
//  5. The handler runs. An expensive request first waits for its turn (package admission). Actions of admins
//     go to the audit log.
//  6. If the handler fails or panics, the router sends an error response: as JSON, in the format of the Shlink
//     shortener's API, or as a page for browsers.
//  7. Metrics and the debug log record the response.
package router

import (
	"context"
	"net/http"

	"github.com/hashicorp/go-hclog"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/redirect"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/shlink"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/health"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/metrics"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	CheckInitialized(ctx context.Context) error
	Machine() *fsm.Machine
}

// Config has the parts that a Router uses. All must be set, except for Tracer and CORSOrigins.
type Config struct {
	Site          *site.Site
	Access        *access.Checker
	Redirect      *redirect.Handler // may redirect a visitor instead of showing a problem
	Health        *health.Handler
	Metrics       *metrics.Set
	Drain         *conns.Drain
	Streams       *conns.Streams // charged for the requests without a token
	Tracer        trace.Tracer
	Log, AuditLog hclog.Logger
	CORSOrigins   []string
}

// Router is the http.Handler for a table of routes. It is safe for concurrent use.
type Router struct {
	Config
	node        Node
	prefix      string          // the path of the base URL, such as "/go"
	belowPrefix []string        // see routesBelow
	probes      map[string]bool // the paths of the health checks
	guide       guide

	// The API and the keys have a router each. A common one would treat GET /v1/keys, which is
	// an invalid method, as a redirect for the key "v1/keys".
	api, keys *echo.Echo
}

// New returns a Router.
func New(node Node, routes []Route, c Config) *Router {
	rt := &Router{Config: c, node: node, prefix: c.Site.Prefix(), probes: map[string]bool{}}
	var api, keys []Route
	for _, r := range routes {
		if r.IsProbe {
			rt.probes[r.Path] = true
		}
		if paths.IsAPI(r.Path) {
			api = append(api, r)
		} else {
			keys = append(keys, r)
		}
	}

	rt.belowPrefix = routesBelow(rt.prefix, api)
	rt.guide = newGuide(rt.prefix, api)
	unrouted := rt.Metrics.ForRoute("", "none")
	rt.api, rt.keys = rt.newEcho(api, unrouted), rt.newEcho(keys, unrouted)
	if len(c.CORSOrigins) > 0 {
		rt.api.Pre(middleware.CORSWithConfig(cors(c.CORSOrigins)))
	}
	return rt
}

// ServeHTTP implements http.Handler.
func (rt *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodOptions { // echo answers these itself
		rt.Streams.Charge(w, r)
	}

	r = shlink.Rewrite(paths.WithOneSlash(rt.withoutPrefix(r)))
	r = rt.withProbeAsGet(r)
	if paths.IsAPI(r.URL.Path) {
		respond.Harden(w.Header())
		rt.api.ServeHTTP(w, r)
		return
	}
	rt.keys.ServeHTTP(w, paths.WithoutSlash(r))
}

// cors allows pages of these origins to use the API, without cookies: the API has none.
func cors(origins []string) middleware.CORSConfig {
	return middleware.CORSConfig{
		AllowOrigins: origins,
		AllowMethods: []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete},
		AllowHeaders: []string{
			"Accept", "Authorization", "Content-Type", "Idempotency-Key", "If-None-Match", "Last-Event-ID", "Prefer",
			"Traceparent", "Tracestate", "X-Api-Key", "X-Kgs-Timeout", "X-Request-Id",
		},
		ExposeHeaders: []string{
			"Allow", "Content-Disposition", "ETag", "Idempotent-Replay", "Location", "Retry-After", "WWW-Authenticate",
			"X-Kgs-Age", "X-Kgs-Counted-Until", "X-Kgs-Expires-At", "X-Kgs-Index", "X-Kgs-Node", "X-Kgs-Not-Before", "X-Kgs-Receipt",
			"X-Kgs-Receipt-Needed", "X-Kgs-Take", "X-Kgs-Warning", "X-Request-Id",
		},
		MaxAge: 3600,
	}
}
