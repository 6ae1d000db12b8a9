package conns

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// streamSize is about the memory of a stream without its header and body: the stacks of its
	// goroutines, its buffer and its timers.
	streamSize = 30 << 10
	// fieldSize is about the memory of a header field without its text.
	fieldSize = 100

	// servingTime is twice the time for which a request waits by default. If its stream is still open
	// after that, the client is not taking the response, or not sending the body.
	servingTime = 10 * time.Second
	// sweepPause keeps a full pool from scanning its streams for each request that it refuses.
	sweepPause = 10 * time.Millisecond
)

// Streams limits the memory that open HTTP/2 requests use. One connection can have hundreds of open requests, and each
// stays in memory until the client has read its response. Streams is safe for concurrent use.
//
// There are two separate limits:
//
//   - The first limit is for requests that a handler serves (see Admit). At this limit, Streams refuses new requests,
//     and lets the open ones finish, because they may have had an effect. But if a request is older than servingTime,
//     Streams may close its connection, so that slow clients cannot occupy the memory for ever.
//   - The second limit is for requests that only get an error, for example for a missing token (see Charge). At this
//     limit, the connections with the oldest unread errors are closed.
//
// Neither limit covers malformed requests, which net/http answers without calling a handler. Nor do they cover the
// requests that Admit refuses, whose responses pile up if the client reads nothing. In both cases, only the limits of
// each connection and the server's WriteTimeout bound the memory.
type Streams struct {
	served, failed pool
	evicted        prometheus.Counter
}

// A pool is a limit that some streams share.
type pool struct {
	limit, window int64
	grace         time.Duration // for which a stream does not lose its connection

	mu        sync.Mutex
	charged   []stream // the oldest first; only sweep removes those that have closed
	atMost    int64    // bytes in charged
	sweptAt   time.Time
	sweptSize int64 // atMost after that sweep
}

type stream struct {
	conn       *countedConn
	closed     <-chan bool // has a value once the stream is closed
	began      time.Time
	size, body int64
}

// NewStreams returns a bound of limit bytes for requests, and as many for errors. It counts the connections
// that it closes in evicted. window is the most that a connection can send of bodies that nobody reads.
func NewStreams(limit, window int64, evicted prometheus.Counter) *Streams {
	return &Streams{
		served:  pool{limit: limit, window: window, grace: servingTime},
		failed:  pool{limit: limit, window: window},
		evicted: evicted,
	}
}

// Admit reports whether there is enough memory to serve a request. If so, the request counts against the limit until
// its stream is closed. If not, the caller must refuse the request with a response that has no body.
//
// Only the request's handler may call Admit, and w must be the original ResponseWriter of net/http. Admit always
// accepts HTTP/1.1 requests, for which the limit on connections is enough.
func (s *Streams) Admit(w http.ResponseWriter, r *http.Request) bool {
	return s.charge(&s.served, w, r)
}

// Charge is Admit for a request that is not served, but only gets a short response such as an error.
func (s *Streams) Charge(w http.ResponseWriter, r *http.Request) {
	s.charge(&s.failed, w, r)
}

// charge reports whether the request fits into the pool.
func (s *Streams) charge(p *pool, w http.ResponseWriter, r *http.Request) bool {
	if r.ProtoMajor != 2 {
		return true
	}

	conn, _ := r.Context().Value(connKey{}).(*countedConn)
	//lint:ignore SA1019 net/http cancels the request's context before it sends a small response
	notifier, canNotify := w.(http.CloseNotifier)
	if conn == nil || !canNotify {
		return true
	}

	// One request at a time needs no more than in HTTP/1.1. So most visits cost nothing here.
	if r.ContentLength == 0 && conn.hasFreeStream.Swap(false) {
		return true
	}

	body := r.ContentLength
	if body < 0 || body > p.window { // negative means unknown
		body = p.window
	}

	fits, victims := p.add(stream{conn, notifier.CloseNotify(), time.Now(), sizeOf(r), body})
	for _, victim := range victims {
		s.evicted.Inc()
		victim.Close() // below TLS, which would wait for the client to read its alert
	}
	return fits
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

// add appends a stream if it fits, and returns the connections that must make room.
func (p *pool) add(newest stream) (fits bool, victims []*countedConn) {
	p.mu.Lock()
	defer p.mu.Unlock()

	size := newest.size + newest.body
	mayHaveRoom := p.atMost+size > p.sweptSize+p.limit/8 || time.Since(p.sweptAt) >= sweepPause
	if p.atMost+size > p.limit && mayHaveRoom {
		victims = p.sweep()
	}
	if p.atMost+size > p.limit && p.grace > 0 {
		return false, victims
	}

	p.charged = append(p.charged, newest)
	p.atMost += size
	return true, victims
}

// sweep forgets the closed streams, and returns the connections with the oldest open ones, as many as
// must and may close. It tries to leave an eighth of the limit free, because it scans all streams.
func (p *pool) sweep() (victims []*countedConn) {
	p.charged = slices.DeleteFunc(p.charged, func(old stream) bool { return len(old.closed) > 0 || old.conn.isEvicted.Load() })

	p.atMost = 0
	sizes := map[*countedConn]int64{}
	bodies := map[*countedConn]int64{} // those of a connection share one window
	for _, open := range p.charged {
		body := min(open.body, p.window-bodies[open.conn])
		sizes[open.conn] += open.size
		bodies[open.conn] += body
		p.atMost += open.size + body
	}

	for _, oldest := range p.charged {
		if p.atMost <= p.limit/8*7 || time.Since(oldest.began) < p.grace {
			break
		}
		if conn := oldest.conn; !conn.isEvicted.Swap(true) {
			p.atMost -= sizes[conn] + bodies[conn]
			victims = append(victims, conn)
		}
	}

	p.sweptAt = time.Now()
	p.sweptSize = p.atMost
	return victims
}
