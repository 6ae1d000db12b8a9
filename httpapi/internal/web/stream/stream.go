// Package stream manages the open streams of server-sent events. It limits their number and keeps them alive.
// It ends a stream when the stream's token is no longer valid, or when the server stops. The handlers decide
// what a stream contains.
package stream

import (
	"net/http"
	"sync"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/metrics"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
)

// Hub counts the open streams of a server. It is safe for concurrent use.
type Hub struct {
	access  *access.Checker
	metrics *metrics.Set
	drain   *conns.Drain

	mu   sync.Mutex
	open int
	of   map[limits.Client]int // clients with at least one
}

// NewHub returns a Hub without streams.
func NewHub(access *access.Checker, metrics *metrics.Set, drain *conns.Drain) *Hub {
	return &Hub{access: access, metrics: metrics, drain: drain, of: map[limits.Client]int{}}
}

const (
	// maxStreams limits the open event streams of a node. maxClientStreams limits the streams of one client, so that no
	// client can use up maxStreams. It is generous because one client may be a whole team, with a stream for each open
	// page of the web UI.
	maxStreams       = 64
	maxClientStreams = 32
	// MaxSilence is the maximum time between two messages of a stream. It lets the client and
	// proxies detect a dead connection.
	MaxSilence = 10 * time.Second
	// maxStall is how long a client may take to receive a message.
	maxStall = 10 * time.Second
)

var typeEventStream = []string{"text/event-stream"}

// Enter registers a stream for the client of the request. leave removes it.
func (h *Hub) Enter(c echo.Context) (leave func(), err error) {
	client := h.access.Client(c)
	h.mu.Lock()
	defer h.mu.Unlock()

	switch {
	case h.of[client] >= maxClientStreams:
		h.metrics.LimitedStreams.Inc()
		wait := int(MaxSilence.Seconds()) // by then, a stream whose client is gone has been detected
		return nil, problem.RateLimited(wait, "this client already has %d open streams at this node: close one, or try another node", maxClientStreams)
	case h.open >= maxStreams:
		return nil, problem.Busy.Errorf("this node already serves %d streams; try another node", maxStreams)
	}

	h.count(client, 1)
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.count(client, -1)
	}, nil
}

func (h *Hub) count(client limits.Client, n int) {
	h.open += n
	h.metrics.Watchers.Set(float64(h.open))
	h.of[client] += n
	if h.of[client] == 0 {
		delete(h.of, client)
	}
}

// Stream is a response of server-sent events. It ends when the client disconnects, its token
// becomes invalid, or the server shuts down. The request's deadline does not apply.
type Stream struct {
	deadline respond.Deadline
	hub      *Hub
	c        echo.Context
	beat     *time.Ticker
	forget   func()
}

// Begin starts the response, with a heartbeat at an interval of at most MaxSilence. It returns nil
// for HEAD requests, whose response is complete.
func (h *Hub) Begin(c echo.Context, beat time.Duration) *Stream {
	w := c.Response()
	header := w.Header()
	header["Content-Type"] = typeEventStream
	header["X-Accel-Buffering"] = []string{"no"} // keeps nginx from buffering events
	w.WriteHeader(http.StatusOK)
	if c.Request().Method == http.MethodHead {
		return nil
	}
	e := &Stream{deadline: respond.DeadlineOf(c), hub: h, c: c, beat: time.NewTicker(beat)}
	e.forget = h.drain.OnBegin(func() { e.deadline.Within(h.drain.Linger) }) // otherwise a blocked stream would delay the shutdown
	return e
}

// End must be called before the handler returns.
func (e *Stream) End() {
	e.beat.Stop()
	e.forget()
	e.limitWrite()
}

func (e *Stream) limitWrite() {
	e.deadline.Within(maxStall)
	if e.hub.drain.Begun() {
		e.deadline.Within(e.hub.drain.Linger)
	}
}

// Send writes and flushes events. It returns false if the client is gone.
func (e *Stream) Send(events []byte) bool {
	e.limitWrite()
	defer e.deadline.Clear()
	_, err := e.c.Response().Write(events)
	return err == nil && http.NewResponseController(e.c.Response()).Flush() == nil
}

// Wait blocks until the channel is closed or a heartbeat is due. The first result is true for a heartbeat. The
// second is false if the stream must end.
func (e *Stream) Wait(changed <-chan struct{}) (beat, on bool) {
	select {
	case <-changed:
	case <-e.beat.C:
		beat = true
	case <-e.c.Request().Context().Done():
		return false, false
	case <-e.hub.drain.Done():
		return false, false
	}
	return beat, e.hub.access.MayStillRead(e.c)
}
