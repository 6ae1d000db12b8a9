package members

import (
	"bytes"
	"context"
	"sync"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/admin/warnings"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// watchPeriod is how often the cluster's state is read for the streams of /v1/cluster/watch. So it is also the minimum
// time between two events of the same type. The streams send heartbeats at the same interval, so that the web UI
// notices a hung node within seconds.
const watchPeriod = time.Second

// Watch is GET /v1/cluster/watch. It streams this node's view of the cluster as server-sent events. The event "cluster"
// has the same data as GET /v1/cluster, and the event "keyspaces" has the same data as GET /v1/keyspaces. Each event is
// sent at the start, and again whenever its data changes.
func (h *Handler) Watch(_ context.Context, c echo.Context) error {
	leave, err := h.stream.Enter(c)
	if err != nil {
		return err
	}
	defer leave()

	stream := h.stream.Begin(c, watchPeriod)
	if stream == nil {
		return nil
	}
	defer stream.End()

	seen := h.watch.enter()
	defer h.watch.leave()

	viewer := viewerOf(c)
	var sentStatus, sentKeyspaces []byte
	for out := []byte(": \n\n"); ; out = nil { // sent at once, to show that the stream works
		now, changed := seen.latest()
		status := now.statusFor(viewer)
		out = appendEvent(out, "cluster", sentStatus, status)
		out = appendEvent(out, "keyspaces", sentKeyspaces, now.keyspaces)
		sentStatus, sentKeyspaces = status, now.keyspaces
		if len(out) == 0 {
			out = append(out, ": \n\n"...)
		}
		if !stream.Send(out) {
			return nil
		}
		if _, on := stream.Wait(changed); !on {
			return nil
		}
	}
}

// appendEvent appends an event if its data, one line of JSON, has changed.
func appendEvent(dst []byte, name string, old, data []byte) []byte {
	if len(data) == 0 || bytes.Equal(old, data) {
		return dst
	}
	dst = append(append(dst, "event: "...), name...)
	dst = append(append(dst, "\ndata: "...), data...)
	return append(dst, '\n') // data ends with a newline itself
}

// watch reads the cluster's state in one goroutine for all streams, because each read contacts
// every node. Without streams there is no goroutine.
type watch struct {
	observer *observer

	mu       sync.Mutex
	watchers int
	poller   *poller // nil: there are no streams
}

// view is the visible state. Each field is nil if it was not read yet.
type view struct {
	observed  *observation
	status    []byte // a line of JSON with all that an admin sees, so it shows every change
	keyspaces []byte // a line of JSON
}

// statusFor returns the status as a token may see it, as a line of JSON, or nil.
func (v view) statusFor(viewer warnings.Viewer) []byte {
	if v.observed == nil {
		return nil
	}
	return jsonLine(v.observed.statusFor(viewer))
}

// poller is the goroutine that reads the state, and its latest result.
type poller struct {
	cancel context.CancelFunc
	done   chan struct{}

	mu      sync.Mutex
	last    view
	changed chan struct{} // closed at the next change
}

// enter adds a stream, until leave is called.
func (w *watch) enter() *poller {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watchers++
	if w.poller == nil {
		ctx, cancel := context.WithCancel(context.Background())
		w.poller = &poller{cancel: cancel, done: make(chan struct{}), changed: make(chan struct{})}
		go w.run(ctx, w.poller)
	}
	return w.poller
}

// leave removes a stream. The last one stops the goroutine.
func (w *watch) leave() {
	w.mu.Lock()
	w.watchers--
	if w.watchers > 0 {
		w.mu.Unlock()
		return
	}
	last := w.poller
	w.poller = nil
	w.mu.Unlock()
	last.cancel()
	<-last.done
}

func (w *watch) run(ctx context.Context, seen *poller) {
	defer close(seen.done)
	tick := time.NewTicker(watchPeriod)
	defer tick.Stop()
	for {
		seen.set(w.read(ctx))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// read takes at most a period, even if a node does not respond.
func (w *watch) read(ctx context.Context) view {
	ctx, cancel := context.WithTimeout(ctx, watchPeriod)
	defer cancel()
	seen := w.observer.observe(ctx)

	var now view
	if seen.statusErr == nil {
		now.observed = seen
		now.status = now.statusFor(warnings.Viewer{Admin: true})
	}
	if seen.keyspacesErr == nil {
		now.keyspaces = jsonLine(keys.NewSpacesJSON(keys.WithoutRetired(seen.keyspaces)))
	}
	return now
}

func jsonLine(v any) []byte {
	var buf bytes.Buffer
	if strictjson.Encode(&buf, v) != nil {
		return nil
	}
	return buf.Bytes()
}

// set stores a new view. Parts that could not be read keep their old value.
func (s *poller) set(now view) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if now.status == nil {
		now.observed, now.status = s.last.observed, s.last.status
	}
	if now.keyspaces == nil {
		now.keyspaces = s.last.keyspaces
	}
	if bytes.Equal(now.status, s.last.status) && bytes.Equal(now.keyspaces, s.last.keyspaces) {
		return
	}

	s.last = now
	close(s.changed)
	s.changed = make(chan struct{})
}

// latest returns the latest view, and a channel that is closed at the next change.
func (s *poller) latest() (view, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last, s.changed
}
