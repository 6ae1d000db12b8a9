package httpapi

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/httpapi/internal/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/request"
)

// Connection timeouts. They bound the resources held by slow or silent clients. Work in the node is bounded
// by the deadline of the request.
const (
	readHeaderTimeout = 10 * time.Second
	readTimeout       = time.Minute                        // header and body: 16 MiB at 2.2 Mbit/s
	writeTimeout      = request.MaxTimeout + 2*time.Minute // starts with the header
	idleTimeout       = 2 * time.Minute
	maxHeader         = 32 << 10 // bytes
)

// If the server closes an idle connection while a request is on its way, the client cannot know whether the
// request had an effect. So during shutdown, connections stay open for a while, and each response asks the
// client to close its connection: by this header in HTTP/1.1, which net/http translates to a GOAWAY in
// HTTP/2.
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

// Serve serves the listener until ctx is canceled, then shuts down gracefully and returns nil. During the
// shutdown it reports not ready, calls HandOver, accepts the connections that wait and then no more, asks each
// client to close its connection, and waits for running requests for up to the drain timeout. Then it writes the
// last visits. Clients that try another node when a connection is refused or reset see no errors. Stop the node only after Serve has returned,
// because running requests need it.
func (s *Server) Serve(ctx context.Context, listener net.Listener) error {
	var open conns.Tracker
	server := &http.Server{
		Handler:           s,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeader,
		TLSConfig:         s.config.TLS,
		ConnState:         open.Track,
		ConnContext:       conns.WithConn,
		ErrorLog:          s.config.Logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug}),
	}
	var tasks sync.WaitGroup
	background, stop := context.WithCancel(context.WithoutCancel(ctx))
	tasks.Go(func() { s.visits.Run(background) })
	tasks.Go(func() { s.webhooks.Run(background) })
	defer s.visits.Finish(ctx)
	defer tasks.Wait()
	defer stop()
	limited := conns.Limit(listener, s.config.MaxConns, s.metrics.Connections, s.config.Logger)
	ended := make(chan error, 1)
	go func() { ended <- serveOn(server, limited) }()
	select {
	case err := <-ended:
		return fmt.Errorf("httpapi: %w", err)
	case <-ctx.Done():
	}
	s.drain.Begin()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.config.DrainTimeout)
	defer cancel()
	canServe := s.config.HandOver == nil || s.config.HandOver(ctx) == nil
	s.closing.Store(true)
	if canServe {
		conns.AwaitBacklog(ctx, listener, s.drain.Linger)
	}
	limited.Close()
	<-ended
	if canServe {
		open.Linger(ctx, s.drain.Linger)
	}
	if err := server.Shutdown(ctx); err != nil {
		s.config.Logger.Warn("requests were cut off at shutdown", "error", err)
		server.Close()
	}
	return nil
}

func serveOn(server *http.Server, listener net.Listener) error {
	if server.TLSConfig != nil {
		return server.ServeTLS(listener, "", "")
	}
	return server.Serve(listener)
}
