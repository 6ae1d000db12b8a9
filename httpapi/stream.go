package httpapi

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	// maxStreams bounds the open event streams, and maxClientStreams those of one client, so that no client
	// can occupy all of them.
	maxStreams       = 64
	maxClientStreams = 16
	// streamBeat is the maximum time between two messages of a stream. It lets the client and proxies detect
	// a dead connection.
	streamBeat = 10 * time.Second
	// streamStall is how long a client may take to receive a message.
	streamStall = 10 * time.Second
)

var typeEventStream = []string{"text/event-stream"}

// streams counts the open streams.
type streams struct {
	mu   sync.Mutex
	open int
	of   map[limiterKey]int // clients with at least one
}

// enterStream registers a stream for the client of the request. leave removes it.
func (s *Server) enterStream(r *http.Request, hasToken bool) (leave func(), err error) {
	client := s.clientKey(r, hasToken)
	s.streams.mu.Lock()
	defer s.streams.mu.Unlock()
	switch {
	case s.streams.of[client] >= maxClientStreams:
		s.metrics.limitedStreams.Inc()
		wait := int(streamBeat.Seconds()) // by then, a stream whose client is gone has been detected
		return nil, tooManyRequests(wait, "this client already has %d open streams at this node: close one, or try another node", maxClientStreams)
	case s.streams.open >= maxStreams:
		return nil, refusef(kindBusy, "this node already serves %d streams; try another node", maxStreams)
	}
	s.countStream(client, 1)
	return func() {
		s.streams.mu.Lock()
		defer s.streams.mu.Unlock()
		s.countStream(client, -1)
	}, nil
}

func (s *Server) countStream(client limiterKey, n int) {
	s.streams.open += n
	s.metrics.watchers.Set(float64(s.streams.open))
	if s.streams.of[client] += n; s.streams.of[client] == 0 {
		delete(s.streams.of, client)
	}
}

// eventStream is a response of server-sent events. It ends when the client disconnects, its token becomes
// invalid, or the server shuts down. The request's deadline does not apply.
type eventStream struct {
	writeDeadline
	server *Server
	c      echo.Context
	beat   *time.Ticker
	forget func()
}

// beginStream starts the response. It returns nil for HEAD requests, whose response is complete.
func (s *Server) beginStream(c echo.Context) *eventStream {
	w := c.Response()
	header := w.Header()
	header["Content-Type"], header["Cache-Control"] = typeEventStream, noStore
	header["X-Accel-Buffering"] = []string{"no"} // keeps nginx from buffering events
	w.WriteHeader(http.StatusOK)
	if c.Request().Method == http.MethodHead {
		return nil
	}
	e := &eventStream{writeDeadline: writeDeadline{http.NewResponseController(w)}, server: s, c: c, beat: time.NewTicker(s.beat)}
	e.forget = s.onShutdown(func() { e.within(s.lingerTime) }) // otherwise a blocked stream would delay the shutdown
	return e
}

func (e *eventStream) end() {
	e.beat.Stop()
	e.forget()
	e.limitWrite()
}

func (e *eventStream) limitWrite() {
	e.within(streamStall)
	if e.server.ending.Err() != nil {
		e.within(e.server.lingerTime)
	}
}

// send returns false if the client is gone.
func (e *eventStream) send(events []byte) bool {
	e.limitWrite()
	defer e.clear()
	_, err := e.c.Response().Write(events)
	return err == nil && e.control.Flush() == nil
}

// wait blocks until changed is closed or a heartbeat is due; beat reports the latter. on is false if the stream
// must end.
func (e *eventStream) wait(changed <-chan struct{}) (beat, on bool) {
	select {
	case <-changed:
	case <-e.beat.C:
		beat = true
	case <-e.c.Request().Context().Done():
		return false, false
	case <-e.server.ending.Done():
		return false, false
	}
	return beat, e.server.mayStillRead(e.c)
}

// mayStillRead checks the stream's token again before each event. The stream continues if the node cannot
// check it.
func (s *Server) mayStillRead(c echo.Context) bool {
	ctx, cancel := context.WithTimeout(c.Request().Context(), watchPeriod)
	defer cancel()
	needed, err := s.needsToken(ctx, c)
	if needed {
		_, err = s.authorize(ctx, c, pb.Role_READ)
	}
	return !errors.As(err, new(*problem))
}
