package httpapi

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// Connection timeouts. They bound the resources held by slow or silent clients. Work in the
// node is bounded by the deadline of the request.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = time.Minute                        // header and body: 16 MiB at 2.2 Mbit/s
	writeTimeout      = request.MaxTimeout + 2*time.Minute // starts with the header
	idleTimeout       = 2 * time.Minute
	maxHeader         = 32 << 10 // bytes
)

// If the server closes an idle connection while a request is on its way, the client cannot know
// whether the request had an effect. So during shutdown, connections stay open for a while, and
// each response asks the client to close its connection: by this header in HTTP/1.1, which
// net/http translates to a GOAWAY in HTTP/2.
var closeConnection = []string{"close"}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	header := w.Header()
	header["X-Kgs-Node"] = s.nodeID // here because echo answers OPTIONS itself
	if s.closing.Load() || conns.ShouldClose(r) {
		header["Connection"] = closeConnection
	}
	s.router.ServeHTTP(w, r)
}

// Serve serves the listener until ctx is canceled, then shuts down gracefully and returns nil.
// During the shutdown it reports not ready, calls HandOver, accepts the connections that wait
// and then no more, asks each client to close its connection, and waits for running requests
// for up to the drain timeout. Then it writes the last visits. Clients that retry at another
// node see no errors. Stop the node only after Serve has returned, because running requests
// need it.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	return s.ServePorts(ctx, Port{Listener: listener, TLS: s.config.TLS})
}

// Port is a listener, and what it speaks.
type Port struct {
	Listener net.Listener
	TLS      *tls.Config  // nil: HTTP
	Handler  http.Handler // nil: the Server
}

// ServePorts is Serve for several ports, which shut down together. It ignores Config.TLS.
func (s *Server) ServePorts(ctx context.Context, ports ...Port) error {
	var tasks sync.WaitGroup
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	tasks.Go(func() { s.visits.Run(background) })
	tasks.Go(func() { s.webhooks.Run(background) })
	defer s.visits.Finish(ctx)
	defer tasks.Wait()
	defer stop()

	failed := make(chan error, len(ports))
	var open []*openPort
	for _, port := range ports {
		open = append(open, s.start(port, failed))
	}

	select {
	case err := <-failed:
		for _, p := range open {
			p.limited.Close()
		}
		return fmt.Errorf("httpapi: %w", err)
	case <-ctx.Done():
	}

	s.drain.Begin()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.config.DrainTimeout)
	defer cancel()

	canServe := s.config.HandOver == nil || s.config.HandOver(ctx) == nil
	s.closing.Store(true)
	var closing sync.WaitGroup
	for _, p := range open {
		closing.Go(func() { s.shutDown(ctx, p, canServe) })
	}

	closing.Wait()
	return nil
}

// openPort is a port that is being served.
type openPort struct {
	listener, limited net.Listener
	server            *http.Server
	conns             conns.Tracker
	accepting         sync.WaitGroup
}

// start serves a port. When that ends, it sends the reason to ended.
func (s *Server) start(port Port, ended chan<- error) *openPort {
	p := &openPort{listener: port.Listener, limited: conns.Limit(port.Listener, s.config.MaxConns, s.metrics.Connections, s.config.Logger)}
	p.server = &http.Server{
		Handler:           port.Handler,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		TLSConfig:         port.TLS,
		ConnState:         p.conns.Track,
		ConnContext:       conns.WithConn,
		ErrorLog:          s.config.Logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	if port.Handler == nil {
		p.server.Handler = s
	}

	p.accepting.Go(func() { ended <- serveOn(p.server, p.limited) })
	return p
}

func (s *Server) shutDown(ctx context.Context, p *openPort, canServe bool) {
	if canServe {
		conns.AwaitBacklog(ctx, p.listener, s.drain.Linger)
	}
	p.limited.Close()
	p.accepting.Wait()
	if canServe {
		p.conns.Linger(ctx, s.drain.Linger)
	}
	if err := p.server.Shutdown(ctx); err != nil {
		s.config.Logger.Warn("requests were cut off at shutdown", "error", err)
		p.server.Close()
	}
}

func serveOn(server *http.Server, listener net.Listener) error {
	if server.TLSConfig != nil {
		return server.ServeTLS(listener, "", "")
	}
	return server.Serve(listener)
}
