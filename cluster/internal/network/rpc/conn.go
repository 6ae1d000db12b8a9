package rpc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// maxSilence is how long a peer may be silent while a request waits. If a call times out after
// that, the connection is considered half-open and closed.
const maxSilence = 3 * time.Second

// ErrSilent is why the other calls on such a connection fail.
var ErrSilent = fmt.Errorf("the peer has been silent for %s", maxSilence)

// clientConn is the client side of a connection.
type clientConn struct {
	conn   net.Conn
	decode func([]byte) error
	queue  chan *frame
	broken chan struct{} // closed after err is set
	// heard is when anything was last received, or 0. asked is since when a request waits without
	// anything being received (Unix nanoseconds); 0 if none waits.
	heard atomic.Int64
	asked atomic.Int64

	mu      sync.Mutex
	err     error
	lastID  uint64
	pending map[uint64]*pendingCall
}

// pendingCall is a call in progress.
type pendingCall struct {
	state  atomic.Int32
	answer chan frame // cap 1
}

const (
	callQueued    int32 = iota // the writer has not started to write it
	callWritten                // it may have reached the peer
	callWithdrawn              // the caller withdrew it before it was written
)

// newClientConn starts the reader and the writer, which wg counts. onEnd is called once, when the
// connection has failed.
func newClientConn(conn net.Conn, decode func([]byte) error, wg *sync.WaitGroup, onEnd func(*clientConn)) *clientConn {
	c := &clientConn{
		conn:    conn,
		decode:  decode,
		queue:   make(chan *frame, queueSize),
		broken:  make(chan struct{}),
		pending: make(map[uint64]*pendingCall),
	}

	wg.Go(func() { c.fail(writeFrames(conn, c.queue, c.broken)) })
	wg.Go(func() {
		c.fail(c.read())
		onEnd(c)
	})
	return c
}

// call sends a request and waits for its answer. payload must not be modified, even after call
// has returned.
func (c *clientConn) call(ctx context.Context, m Method, timeout time.Duration, payload []byte) ([]byte, error) {
	call := &pendingCall{answer: make(chan frame, 1)}
	id, err := c.register(call)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	defer c.forget(id)

	request := &frame{
		id:        id,
		kind:      byte(m),
		hasPrefix: true,
		prefix:    uint32(max(timeout.Milliseconds(), 1)),
		payload:   payload,
	}

	request.begin = func() bool { return c.begin(call) }
	select {
	case c.queue <- request:
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", ErrNotSent, ctx.Err())
	case <-c.broken:
		return nil, fmt.Errorf("%w: %w", ErrNotSent, c.err)
	}

	select {
	case answer := <-call.answer:
		return c.result(answer)
	case <-ctx.Done():
		c.suspect(ctx.Err())
		return nil, unanswered(call, ctx.Err())
	case <-c.broken:
		select {
		case answer := <-call.answer: // it arrived before the connection failed
			return c.result(answer)
		default:
			return nil, unanswered(call, c.err)
		}
	}
}

func (c *clientConn) result(f frame) ([]byte, error) {
	if f.kind != statusOK {
		return nil, c.decode(f.payload)
	}
	return f.payload, nil
}

// unanswered distinguishes a request that was never written from one that may have arrived.
func unanswered(call *pendingCall, cause error) error {
	if call.state.CompareAndSwap(callQueued, callWithdrawn) {
		return fmt.Errorf("%w: %w", ErrNotSent, cause)
	}
	return fmt.Errorf("%w: %w", ErrNoAnswer, cause)
}

func (c *clientConn) begin(call *pendingCall) bool {
	if !call.state.CompareAndSwap(callQueued, callWritten) {
		return false
	}
	if c.asked.Load() == 0 { // avoids reading the clock for the other requests
		c.asked.CompareAndSwap(0, time.Now().UnixNano())
	}
	return true
}

// suspect closes the connection if the peer seems to be gone. A host that lost power sends no
// FIN, and the kernel alone would wait for minutes.
func (c *clientConn) suspect(cause error) {
	asked := c.asked.Load()
	if asked != 0 && errors.Is(cause, context.DeadlineExceeded) && time.Since(time.Unix(0, asked)) >= maxSilence {
		c.fail(ErrSilent)
	}
}

func (c *clientConn) register(call *pendingCall) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return 0, c.err
	}
	c.lastID++
	c.pending[c.lastID] = call
	return c.lastID, nil
}

func (c *clientConn) forget(id uint64) {
	c.mu.Lock()
	delete(c.pending, id)
	c.mu.Unlock()
}

func (c *clientConn) isIdle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.pending) == 0
}

// read passes answers to their callers, and drops those that nobody waits for.
func (c *clientConn) read() error {
	r := bufio.NewReaderSize(heardReader{c}, bufferSize)
	for {
		answer, err := readFrame(r)
		if err != nil {
			return err
		}

		c.mu.Lock()
		call := c.pending[answer.id]
		delete(c.pending, answer.id)
		if len(c.pending) == 0 {
			c.asked.Store(0) // mu is held, so a later call has not been written yet
		}

		c.mu.Unlock()
		if call != nil {
			call.answer <- answer
		}
	}
}

// fail closes the connection. Waiting and later calls return an error.
func (c *clientConn) fail(err error) {
	if err == nil {
		err = errConnClosed
	}

	c.mu.Lock()
	first := c.err == nil
	if first {
		c.err = err
		close(c.broken)
	}

	c.mu.Unlock()
	if first {
		c.conn.Close()
	}
}

// heardReader records signs of life. It counts bytes rather than frames, because a frame may
// take long.
type heardReader struct{ c *clientConn }

func (h heardReader) Read(p []byte) (int, error) {
	n, err := h.c.conn.Read(p)
	if n > 0 {
		now := time.Now().UnixNano()
		h.c.heard.Store(now)
		if asked := h.c.asked.Load(); asked != 0 {
			h.c.asked.CompareAndSwap(asked, now)
		}
	}
	return n, err
}
