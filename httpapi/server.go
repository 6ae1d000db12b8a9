package httpapi

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/labstack/echo/v4"
	"github.com/labstack/echo/v4/middleware"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/httpapi/internal/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/visits"
)

// Connection timeouts. They bound the resources held by slow or silent clients. Work in the node is bounded
// by the deadline of the request.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = time.Minute                // header and body: 16 MiB at 2.2 Mbit/s
	writeTimeout      = maxTimeout + 2*time.Minute // starts with the header
	idleTimeout       = 2 * time.Minute
	maxHeader         = 32 << 10 // bytes
)

// Server is the HTTP front end of one node. It is safe for concurrent use.
type Server struct {
	service        node
	log, auditLog  hclog.Logger
	auth           bool
	requestLimits  *limiters // nil: none
	missLimits     *limiters // nil: none
	guesses        guesses
	hashing        *hashing
	trusted        []netip.Prefix
	tracer         trace.Tracer // nil: none
	baseURL        string
	prefix         string   // the path of baseURL, such as "/go"
	belowPrefix    []string // see routesBelow
	own            ownOrigins
	hasDomains     bool
	pages          *http.CrossOriginProtection // without authentication: the sites whose pages may send changes
	node           []string                    // value of X-Kgs-Node
	metrics        *metrics
	metricsHandler http.Handler
	batches        *slots        // batches in memory
	unread         atomic.Int64  // bytes of batch responses being sent
	snapshots      *slots        // backups and restores
	walks          *slots        // walks over many links
	returns        *slots        // returns of many keys
	bulks          *slots        // steps of bulk actions
	stall          time.Duration // snapshotStall
	bodyGrace      time.Duration
	watch          *watch
	streams        streams
	webhooks       serverWebhooks
	beat           time.Duration // streamBeat
	visits         *visits.Counter
	countryOf      func(netip.Addr) string
	draining       atomic.Bool     // readyz fails
	closing        atomic.Bool     // each response asks the client to close its connection
	ending         context.Context // canceled when draining begins; ends all streams
	end            func()          // cancels ending
	drainTimeout   time.Duration
	lingerTime     time.Duration
	handOver       func(context.Context) error
	maxConns       int
	tls            *tls.Config // nil: HTTP
	openAPI        func() (uiAsset, error)
	api, keys      *echo.Echo // routers: see isAPI
}

// New returns a Server. It has no Close; Serve ends with its context.
func New(c Config) (*Server, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}
	c = c.withDefaults()
	own, err := newOwnOrigins(c.BaseURL, c.OwnHosts)
	if err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}
	metrics, err := newMetrics(c.Registry, c.Version)
	if err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}
	s := &Server{
		service: adapt(c.Service), log: c.Logger, auditLog: c.AuditLogger, auth: c.Auth, baseURL: c.BaseURL, prefix: pathOf(c.BaseURL), own: own,
		node: []string{c.Service.ID()}, metrics: metrics,
		metricsHandler: promhttp.HandlerFor(c.Registry, promhttp.HandlerOpts{}),
		batches:        newSlots(c.MaxBatches), snapshots: newSlots(maxSnapshots), walks: newSlots(maxWalks), returns: newSlots(maxReturns),
		bulks: newSlots(maxBulks), stall: snapshotStall, bodyGrace: bodyGrace,
		drainTimeout: c.DrainTimeout, lingerTime: lingerTime, handOver: c.HandOver, maxConns: c.MaxConns, tls: c.TLS, trusted: c.TrustedProxies, tracer: c.Tracer,
		requestLimits: newLimiters(c.RateLimit, requestBurst), missLimits: newLimiters(c.MissLimit, missBurst),
	}
	s.hasDomains = hasDomains(c.Service)
	s.own.domains = s.service.DomainSet
	s.guesses, s.hashing = newGuesses(), newHashing()
	metrics.maxConnections.Set(float64(c.MaxConns))
	s.pages = http.NewCrossOriginProtection()
	if base, err := url.Parse(location(c.BaseURL)); err == nil && base.Host != "" {
		if err := s.pages.AddTrustedOrigin(base.Scheme + "://" + base.Host); err != nil {
			return nil, fmt.Errorf("httpapi: %w", err)
		}
	}
	s.visits, s.countryOf = visits.NewCounter(c.Service, metrics.visitsLost), c.Country
	s.watch, s.streams.of, s.beat = newWatch(c.Service), map[limiterKey]int{}, streamBeat
	s.ending, s.end = context.WithCancel(context.Background())
	s.openAPI = sync.OnceValues(func() (uiAsset, error) { return openAPI(c.Version, s.prefix) })
	if err := s.initWebhooks(c); err != nil {
		return nil, fmt.Errorf("httpapi: %w", err)
	}
	s.belowPrefix = routesBelow(s.prefix, s.apiRoutes())
	unrouted := s.metrics.forRoute("", "none")
	s.api = s.newRouter(s.apiRoutes(), unrouted)
	if len(c.CORSOrigins) > 0 {
		s.api.Pre(middleware.CORSWithConfig(cors(c.CORSOrigins)))
	}
	s.keys = s.newRouter(s.keyRoutes(), unrouted)
	return s, nil
}

// cors allows pages of these origins to use the API, without cookies: the API has none.
func cors(origins []string) middleware.CORSConfig {
	return middleware.CORSConfig{
		AllowOrigins:  origins,
		AllowMethods:  []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete},
		AllowHeaders:  []string{"Accept", "Authorization", "Content-Type", "Idempotency-Key", "Last-Event-ID", "X-Api-Key", "X-Kgs-Timeout", "X-Request-Id"},
		ExposeHeaders: []string{"Idempotent-Replay", "Retry-After", "X-Kgs-Age", "X-Kgs-Index", "X-Kgs-Node", "X-Kgs-Receipt", "X-Request-Id"},
		MaxAge:        3600,
	}
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header["X-Kgs-Node"] = s.node // here because echo answers OPTIONS itself
	if s.closing.Load() || conns.ShouldClose(r) {
		header["Connection"] = closeConnection
	}
	r = fromShlinkClient(s.withoutPrefix(r))
	if isAPI(r.URL.Path) {
		header["X-Content-Type-Options"], header["Referrer-Policy"] = noSniff, noReferrer
		s.api.ServeHTTP(w, r)
		return
	}
	s.keys.ServeHTTP(w, withoutSlash(r))
}

func serveOn(server *http.Server, listener net.Listener) error {
	if server.TLSConfig != nil {
		return server.ServeTLS(listener, "", "")
	}
	return server.Serve(listener)
}

// Serve serves the listener until ctx is canceled, then shuts down gracefully and returns nil. During the
// shutdown it reports not ready, calls HandOver, accepts the connections that wait and then no more, asks each
// client to close its connection (see drain.go), and waits for running requests for up to the drain timeout.
// Clients that try another node when a connection is refused or reset see no errors. Stop the node only after
// Serve has returned, because running requests need it.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	var open conns.Tracker
	server := &http.Server{
		Handler:           s,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		TLSConfig:         s.tls,
		ConnState:         open.Track,
		ConnContext:       conns.WithConn,
		ErrorLog:          s.log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	var tasks sync.WaitGroup
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	tasks.Go(func() { s.visits.Run(background) })
	if s.service.Machine() != nil {
		tasks.Go(func() { s.webhooks.sender.Run(background, s.service) })
	}
	defer tasks.Wait()
	defer stop()
	limited := conns.Limit(listener, s.maxConns, s.metrics.connections, s.log)
	ended := make(chan error, 1)
	go func() { ended <- serveOn(server, limited) }()
	select {
	case err := <-ended:
		return fmt.Errorf("httpapi: %w", err)
	case <-ctx.Done():
	}
	s.draining.Store(true)
	s.end()
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.drainTimeout)
	defer cancel()
	fit := s.handOver == nil || s.handOver(drain) == nil
	s.closing.Store(true)
	if fit {
		conns.AwaitBacklog(drain, listener, s.lingerTime)
	}
	limited.Close()
	<-ended
	if fit {
		open.Linger(drain, s.lingerTime)
	}
	if err := server.Shutdown(drain); err != nil {
		s.log.Warn("requests were cut off at shutdown", "error", err)
		server.Close()
	}
	stop()
	tasks.Wait()
	s.visits.Finish(drain)
	return nil
}
