package rpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	dialTimeout = 3 * time.Second
	minBackoff  = 50 * time.Millisecond // after a failed dial, doubled for each further failure
	maxBackoff  = time.Second
	maxPeers    = 128 // addresses that a client remembers; if there are more, it forgets idle ones
)

// Client calls other nodes, using one connection for each.
type Client struct {
	dial   func(ctx context.Context, addr string) (net.Conn, error)
	decode func([]byte) error
	ctx    context.Context // ends at Close, while mu is held
	cancel context.CancelFunc
	wg     sync.WaitGroup // dials, readers, writers

	mu    sync.Mutex
	peers map[string]*peer
}

// peer is the state of an address; guarded by Client.mu.
type peer struct {
	conn    *clientConn   // nil if there is none
	dialing chan struct{} // non-nil during a dial, and closed when the dial ends
	// After a failure, there is no dial before retryAt, and calls fail with err.
	err     error
	backoff time.Duration
	retryAt time.Time

	failures uint64 // number of calls without an answer
}

// NewClient returns a client. dial must return soon after its context is done, because Close
// waits for it. decode returns the error that a server has encoded.
func NewClient(dial func(ctx context.Context, addr string) (net.Conn, error), decode func([]byte) error) *Client {
	c := &Client{dial: dial, decode: decode, peers: make(map[string]*peer)}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Call sends a request and waits for its answer, for at most 5 minutes. The error wraps ErrNotSent if the request
// never reached the peer. It wraps ErrNoAnswer if the request may have reached the peer, but no answer came. Any
// other error was returned by the handler. payload must not be modified, even after Call has returned.
func (c *Client) Call(ctx context.Context, addr string, m Method, payload []byte) ([]byte, error) {
	if frameHeader+len(payload) > maxFrame {
		return nil, fmt.Errorf("%w: %w", ErrNotSent, errFrameTooLong)
	}

	timeout := maxTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	} else {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}

	conn, err := c.connection(ctx, addr)
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrNotSent, err)
		c.failed(addr, err)
		return nil, fmt.Errorf("%s: %w", addr, err)
	}

	answer, err := conn.call(ctx, m, timeout, payload)
	if err != nil {
		c.failed(addr, err)
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	return answer, nil
}

// failed counts a call that the peer did not answer. It ignores calls that the caller canceled
// or the handler rejected.
func (c *Client) failed(addr string, err error) {
	if errors.Is(err, context.Canceled) || !errors.Is(err, ErrNotSent) && !errors.Is(err, ErrNoAnswer) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[addr]; p != nil {
		p.failures++
	}
}

// ResetBackoff makes the next call to addr dial again, instead of failing with the error of the
// last dial.
func (c *Client) ResetBackoff(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[addr]; p != nil {
		p.retryAt = time.Time{}
	}
}

// HangUp closes the connection to addr, unless a call is waiting on it. The next call dials again.
func (c *Client) HangUp(addr string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p := c.peers[addr]; p != nil && p.conn != nil && p.conn.isIdle() {
		p.conn.fail(errConnClosed)
		p.conn = nil
	}
}

// HeardWithin reports whether the connection to addr has received anything within d.
func (c *Client) HeardWithin(addr string, d time.Duration) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[addr]
	return p != nil && p.conn != nil && time.Since(time.Unix(0, p.conn.heard.Load())) < d
}

// IsConnected reports whether there is a connection to addr.
func (c *Client) IsConnected(addr string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[addr]
	return p != nil && p.conn != nil
}

// Failures returns how many calls each address did not answer.
func (c *Client) Failures() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	failures := make(map[string]uint64, len(c.peers))
	for addr, p := range c.peers {
		failures[addr] = p.failures
	}
	return failures
}

// Close fails all calls, closes the connections and waits for their goroutines.
func (c *Client) Close() error {
	c.mu.Lock()
	c.cancel()
	for _, p := range c.peers {
		if p.conn != nil {
			p.conn.fail(errConnClosed)
		}
	}
	c.mu.Unlock()
	c.wg.Wait()
	return nil
}

// connection returns the connection to addr, or waits for a dial that all callers share. The
// dial continues if a caller gives up.
func (c *Client) connection(ctx context.Context, addr string) (*clientConn, error) {
	for {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		conn, dialing, err := c.lookup(addr)
		if conn != nil || err != nil {
			return conn, err
		}
		select {
		case <-dialing:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// lookup returns a connection, a dial to wait for, or the error of the last dial.
func (c *Client) lookup(addr string) (*clientConn, chan struct{}, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.ctx.Err() != nil {
		return nil, nil, errConnClosed
	}

	p := c.peers[addr]
	if p == nil {
		c.makeRoom()
		p = &peer{}
		c.peers[addr] = p
	}

	switch {
	case p.conn != nil:
		return p.conn, nil, nil
	case p.dialing != nil:
		return nil, p.dialing, nil
	case p.err != nil && time.Now().Before(p.retryAt):
		return nil, nil, p.err
	}

	p.dialing = make(chan struct{})
	c.wg.Go(func() { c.connect(addr, p) })
	return nil, p.dialing, nil
}

// makeRoom forgets idle addresses if there are too many. The caller holds mu.
func (c *Client) makeRoom() {
	if len(c.peers) < maxPeers {
		return
	}
	for addr, p := range c.peers {
		if p.conn == nil && p.dialing == nil {
			delete(c.peers, addr)
		}
	}
}

func (c *Client) connect(addr string, p *peer) {
	ctx, cancel := context.WithTimeout(c.ctx, dialTimeout)
	defer cancel()

	conn, err := c.dial(ctx, addr)
	c.mu.Lock()
	defer c.mu.Unlock()

	close(p.dialing)
	p.dialing = nil
	switch {
	case err != nil:
		p.failed(err)
	case c.ctx.Err() != nil:
		conn.Close()
	default:
		p.conn = newClientConn(conn, c.decode, &c.wg, func(ended *clientConn) { c.ended(p, ended) })
	}
}

// ended forgets a connection that has closed, so that the next call dials again. If the connection never received
// anything, ended treats it as a failed dial, so the client backs off. Otherwise the client would dial in a tight
// loop if a peer accepts connections and closes them at once.
func (c *Client) ended(p *peer, conn *clientConn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if p.conn == conn {
		p.conn = nil
	}
	if conn.heard.Load() != 0 {
		p.err, p.backoff = nil, 0
	} else {
		p.failed(conn.err)
	}
}

func (p *peer) failed(err error) {
	p.err = err
	p.backoff = min(max(2*p.backoff, minBackoff), maxBackoff)
	p.retryAt = time.Now().Add(p.backoff)
}
