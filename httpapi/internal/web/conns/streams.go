package conns

import (
	"net/http"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// streamSize is about the memory of a stream without its header and body: the stacks of its
	// goroutines, its buffer and its timers.
	streamSize = 30 << 10
	// fieldSize is about the memory of a header field without its text.
	fieldSize = 100
)

// Streams bounds the memory of HTTP/2 requests. A connection can have hundreds of them open, and
// each stays in memory until the client has taken its response. Refusing further requests would
// not help: the refusals would stay too, and slow clients would lock out the others. So beyond the
// limit, Streams closes the connections with the oldest requests. It is safe for concurrent use.
//
// net/http answers malformed requests without calling a handler. Only the limits of their
// connection and the server's WriteTimeout bound those.
type Streams struct {
	limit, window int64
	evicted       prometheus.Counter

	mu      sync.Mutex
	charged []stream // the oldest first; only evict removes those that have closed
	atMost  int64    // bytes in charged
}

type stream struct {
	conn       *countedConn
	closed     <-chan bool // has a value once the stream is closed
	size, body int64
}

// NewStreams returns a bound of limit bytes, which counts the connections that it closes in
// evicted. window is the most that a connection can send of bodies that nobody reads.
func NewStreams(limit, window int64, evicted prometheus.Counter) *Streams {
	return &Streams{limit: limit, window: window, evicted: evicted}
}

// Charge counts a request until its stream is closed. Only the request's handler may call it, with
// the ResponseWriter of net/http. It ignores HTTP/1.1, where the limit on connections is enough.
func (s *Streams) Charge(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor != 2 {
		return
	}

	conn, _ := r.Context().Value(connKey{}).(*countedConn)
	//lint:ignore SA1019 net/http cancels the request's context before it sends a small response
	notifier, canNotify := w.(http.CloseNotifier)
	if conn == nil || !canNotify {
		return
	}

	// One request at a time needs no more than in HTTP/1.1. So most visits cost nothing here.
	if r.ContentLength == 0 && conn.hasFreeStream.Swap(false) {
		return
	}

	body := r.ContentLength
	if body < 0 || body > s.window { // negative means unknown
		body = s.window
	}

	for _, victim := range s.add(stream{conn, notifier.CloseNotify(), sizeOf(r), body}) {
		s.evicted.Inc()
		victim.Close() // below TLS, which would wait for the client to read its alert
	}
}

// sizeOf estimates the memory of a request without its body.
func sizeOf(r *http.Request) int64 {
	size := streamSize + len(r.RequestURI) + len(r.Host) + len(r.Method)
	for name, values := range r.Header {
		for _, value := range values {
			size += fieldSize + len(name) + len(value)
		}
	}
	return int64(size)
}

// add appends a stream, and returns the connections that must make room for it.
func (s *Streams) add(newest stream) (victims []*countedConn) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.charged = append(s.charged, newest)
	s.atMost += newest.size + newest.body
	if s.atMost <= s.limit {
		return nil
	}
	return s.evict()
}

// evict returns the connections with the oldest open streams, as many as must close. It leaves an
// eighth of the limit free, because it scans all streams.
func (s *Streams) evict() (victims []*countedConn) {
	s.charged = slices.DeleteFunc(s.charged, func(old stream) bool { return len(old.closed) > 0 || old.conn.isEvicted })

	s.atMost = 0
	sizes := map[*countedConn]int64{}
	bodies := map[*countedConn]int64{} // those of a connection share one window
	for _, open := range s.charged {
		body := min(open.body, s.window-bodies[open.conn])
		sizes[open.conn] += open.size
		bodies[open.conn] += body
		s.atMost += open.size + body
	}

	for _, oldest := range s.charged {
		if s.atMost <= s.limit/8*7 {
			break
		}
		if conn := oldest.conn; !conn.isEvicted {
			conn.isEvicted = true
			s.atMost -= sizes[conn] + bodies[conn]
			victims = append(victims, conn)
		}
	}
	return victims
}
