package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"sync/atomic"
	"time"
)

const (
	// maxStall is how long a response may pause after it has started: three times the heartbeat
	// interval of a Watch.
	maxStall = 30 * time.Second
	// attendance is the interval between checks of a node that works on a long call.
	attendance = 10 * time.Second
	// slack is the time allowed beyond a node's own deadline.
	slack = time.Second
	// maxAnswer is the maximum size of a response in memory. Batches have the largest.
	maxAnswer = 64 << 20
)

var (
	errSilent  = errors.New("it does not respond")
	errStalled = errors.New("the response stalled")
	errLate    = errors.New("another node responded first")
)

// attempt sends a call to one node, once.
type attempt struct {
	*call
	node   *node
	at     int // index of the node
	number int // number of the attempt within the call, from 1
	http   *http.Client
	token  string
	ctx    context.Context
	cancel context.CancelCauseFunc
	began  time.Time
	// awaitsLeader lets even a node that has long been without a leader hold the request.
	awaitsLeader bool

	conn atomic.Pointer[httptrace.GotConnInfo] // its connection, which may be dead; nil: it has none

	response *http.Response // successful response with an unread body
	err      error          // the reason if there is none
	closed   bool           // a response of HTTP/1 has closed the connection
}

// newAttempt prepares an attempt at the node with the given index. The response can be read until ctx ends.
func (c *Client) newAttempt(ctx context.Context, call *call, at int) *attempt {
	node := c.nodes[at]
	t := &attempt{
		call:  call.in(c.domain),
		node:  node,
		at:    at,
		http:  node.http.Load(),
		token: c.token,
		began: time.Now(),
	}

	t.ctx, t.cancel = context.WithCancelCause(ctx)
	return t
}

// send sends the request to the node, and sets either t.response or t.err. t.err is an *Error if the node responded
// with a failure, or a notSentError if the node certainly did not receive the request.
//
// Most calls try a second node in parallel if the first does not respond. But some calls may go to only one node at a
// time (see call.hedged), so a dead node would block them. For such a call, send pings the node first, and sends the
// request only if the node responds within pingTimeout.
func (t *attempt) send(pingTimeout time.Duration) {
	if !t.hedged() {
		if err := t.ping(t.ctx, pingTimeout); err != nil {
			t.err = notSentError{err}
			return
		}
	}

	held := t.nodeTimeout(t.ctx)
	if t.alone && !t.endless {
		defer time.AfterFunc(held+slack, func() { t.cancel(errSilent) }).Stop()
	} else if !t.hedged() {
		go t.attend()
	}

	ctx, trace := t.trace(t.ctx)
	request, err := t.request(ctx, t.node.addr, t.token, held, t.awaitsLeader)
	if err != nil {
		t.err = notSentError{err}
		return
	}

	response, err := t.http.Do(request)
	if err != nil {
		t.err = t.why(err)
		isTraced := trace.isTraced.Load() || t.http.Transport.(*connections).transport() != nil
		if !trace.hasHadConn.Load() && (isTraced || neverConnected(err)) {
			t.err = notSentError{t.err}
		}
		return
	}

	t.closed = response.Close
	response.Body = &steadyBody{response.Body, t}
	if t.success != nil && t.success(response) || t.success == nil && response.StatusCode/100 == 2 {
		t.response = response
		return
	}

	if body, err := readBody(response); err != nil {
		t.err = err
	} else {
		t.err = readError(response, body)
	}
}

// ping checks that the node responds. It accepts any response.
func (t *attempt) ping(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errSilent)
	defer cancel()

	ctx, _ = t.trace(ctx)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, t.node.addr+"/livez", nil)
	if err != nil {
		return err
	}

	response, err := t.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()

	_, err = io.Copy(io.Discard, io.LimitReader(response.Body, maxHedged)) // allows the connection to be reused
	return err
}

// attend pings the node while it works on a long request, and cancels the attempt once the node has answered no ping
// for maxStall. One failed ping is not enough: a node that is shutting down accepts no new connections, but still
// completes its running requests.
func (t *attempt) attend() {
	for heard := time.Now(); time.Since(heard) < maxStall; {
		select {
		case <-time.After(attendance):
		case <-t.ctx.Done():
			return
		}
		if t.ping(t.ctx, maxStall) == nil {
			heard = time.Now()
		}
	}
	t.cancel(errSilent)
}

// why returns the reason why the attempt was canceled, or err if it was not.
func (t *attempt) why(err error) error {
	if cause := context.Cause(t.ctx); cause != nil && !errors.Is(err, cause) {
		return cause
	}
	return err
}

// steadyBody is a response that may take any time but must not stall.
type steadyBody struct {
	io.ReadCloser
	attempt *attempt
}

func (b *steadyBody) Read(p []byte) (int, error) {
	limit := maxStall
	if !b.attempt.stream {
		limit = min(limit, timeLeft(b.attempt.ctx)/2) // leaves time for the next node
	}
	stalled := time.AfterFunc(limit, func() { b.attempt.cancel(errStalled) })
	defer stalled.Stop()
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF {
		err = b.attempt.why(err)
	}
	return n, err
}

func readBody(response *http.Response) ([]byte, error) {
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer+1))
	if err != nil {
		return nil, fmt.Errorf("reading the response: %w", err)
	}
	if len(body) > maxAnswer {
		return nil, fmt.Errorf("the response has more than %d bytes", maxAnswer)
	}
	return body, nil
}
