package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"
)

// PoolConfig configures the size of a Pool.
type PoolConfig struct {
	Keyspace string // "": the default one
	// Min and Max limit how many keys the pool fetches with one request. The pool holds the keys of up to two requests,
	// so a crash of the program loses up to 2*Max keys. Max defaults to 10,000, or to Min if that is more. If Min is
	// set, even the first request asks for Min keys, unless the key space has fewer left.
	Min, Max int
}

const (
	// poolAhead is how long the keys of one request should last.
	poolAhead = 2 * time.Second
	// poolFirst is the number of keys that a pool may hold although it has handed out fewer.
	poolFirst = 10
	// poolReserve is the size of a slow pool's requests, once it has handed out enough keys.
	poolReserve = 100
)

// maxPoolKeys is the maximum number of keys per request.
const maxPoolKeys = 100_000

// ErrPoolClosed is returned by a closed Pool.
var ErrPoolClosed = errors.New("the pool of keys is closed")

// errOverdue is the result of a call that the pool has stopped waiting for.
var errOverdue = fmt.Errorf("%w: the pool's request timed out: %w", ErrOutcomeUnknown, context.DeadlineExceeded)

// Pool fetches keys in advance, so that taking a key takes well under a microsecond. While the pool hands out the keys
// of one request, it already sends the next request. It asks for enough keys to last two seconds at the recent rate of
// use. A Pool is safe for concurrent use.
//
// A pool starts with 10 keys. After that, it never holds more keys than it has handed out so far, unless PoolConfig.Min
// asks for more. So a short job ties up few keys.
//
// Some platforms start several copies of a process from one memory snapshot (Lambda SnapStart, Firecracker). If the
// snapshot contains a pool, every copy hands out the same keys. The pool cannot notice that, so create it after the
// snapshot is restored.
//
// If a request outlasts the client's timeout by a second, the pool stops waiting for it. That can happen with a
// transport that ignores the context. If the keys still arrive, an open pool uses them, and a closed pool gives them
// back to the cluster.
//
// A pool refuses a redeemable key space with CodeKeyspaceRedeemable, because voucher codes would already be valid while
// they wait in the pool.
type Pool struct {
	client  *Client
	config  PoolConfig
	minSize int // the lower limit of size

	mu        sync.Mutex
	left      []string  // of the current request
	receipt   string    // for left
	fetched   int       // number of keys that left began with
	began     time.Time // when it did
	ready     []Keys    // fetched in advance; more than one only if a forgotten request has delivered
	size      int       // number of keys per request that suits the recent rate
	handedOut int64
	fetching  *poolRequest // nil: none is running
	refusal   error        // the key space is redeemable, so no request follows
	closed    bool
	drained   bool // Close has collected the keys, so a request must return its own
}

// poolRequest is a request for keys that runs in the background.
type poolRequest struct {
	deadline time.Time // when the pool forgets it
	done     chan struct{}
	err      error // set before done is closed
}

// NewPool returns a pool that must be closed. It fetches no keys before the first Take.
func (c *Client) NewPool(config PoolConfig) (*Pool, error) {
	config.Max = cmp.Or(config.Max, max(10_000, config.Min))
	minSize := cmp.Or(config.Min, min(poolReserve, config.Max))
	if minSize < 1 || config.Max < minSize || config.Max > maxPoolKeys {
		return nil, fmt.Errorf("pool of %d to %d keys: want 1 <= Min <= Max <= %d", minSize, config.Max, maxPoolKeys)
	}

	return &Pool{client: c, config: config, minSize: minSize, size: minSize}, nil
}

// Take returns a key that no one else has received or will receive. It waits only if the pool is empty.
//
// The pool may already be fetching keys when Take is called. If that request fails, Take sends one more, and reports
// only the second request's error. So if the cluster is unreachable, Take can wait for about twice the client's
// timeout.
func (p *Pool) Take(ctx context.Context) (string, error) {
	key, _, err := p.TakeWithReceipt(ctx)
	return key, err
}

// TakeWithReceipt is Take, and also returns the key's receipt, which the role write needs
// for a link. The receipt covers all keys that the pool has fetched together.
func (p *Pool) TakeWithReceipt(ctx context.Context) (key, receipt string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	// The error of this request may say nothing about the cluster: a serverless platform may have
	// frozen the process until the request timed out.
	earlier := p.fetching

	for {
		switch {
		case p.closed:
			return "", "", ErrPoolClosed
		case p.refusal != nil:
			return "", "", p.refusal
		case len(p.left) > 0:
			return p.pop(), p.receipt, nil
		case len(p.ready) > 0:
			p.useNext(time.Now())
			continue
		}

		request := p.fetch()
		p.await(ctx, request)
		if err := ctx.Err(); err != nil {
			return "", "", err
		}
		if request != earlier && request.err != nil {
			return "", "", request.err
		}
	}
}

// pop hands out a key of left, and starts the next request once few remain.
func (p *Pool) pop() string {
	key := p.left[len(p.left)-1]
	p.left = p.left[:len(p.left)-1]
	p.handedOut++

	if len(p.ready) == 0 && len(p.left) <= p.nextCount()/2 {
		p.fetch()
	}
	return key
}

// nextCount returns the number of keys for a request that starts now. Together with those in left,
// they are no more than the pool has handed out. A busy pool thus grows by half with each request.
func (p *Pool) nextCount() int {
	room := max(p.handedOut, poolFirst) - int64(len(p.left))
	allowed := max(room, int64(p.config.Min))
	return int(min(allowed, int64(p.size)))
}

// useNext switches to the fetched keys. It adapts the size of requests to how long the previous
// keys lasted.
func (p *Pool) useNext(now time.Time) {
	if p.fetched > 0 {
		lasted := max(now.Sub(p.began), time.Millisecond)
		fit := float64(p.fetched) * float64(poolAhead) / float64(lasted)
		p.size = min(max(int(fit), p.size/2, p.minSize), 4*p.size, p.config.Max)
	}

	keys := p.ready[0]
	p.ready = slices.Delete(p.ready, 0, 1)
	p.left = keys.Keys
	p.receipt = keys.Receipt
	p.fetched = len(keys.Keys)
	p.began = now
}

// fetch returns the running request, and starts one if there is none.
func (p *Pool) fetch() *poolRequest {
	if p.fetching == nil {
		p.fetching = &poolRequest{deadline: p.deadline(), done: make(chan struct{})}
		go p.refill(p.fetching, p.nextCount())
	}
	return p.fetching
}

// deadline returns when to stop waiting for a call that starts now. The slack lets a call that
// times out report its own error.
func (p *Pool) deadline() time.Time {
	return time.Now().Add(p.client.timeout).Add(slack)
}

// await waits until the request or ctx ends, and releases p.mu meanwhile. At the request's
// deadline, the pool forgets it.
func (p *Pool) await(ctx context.Context, request *poolRequest) {
	overdue := time.NewTimer(time.Until(request.deadline))
	defer overdue.Stop()

	p.mu.Unlock()
	select {
	case <-request.done:
		p.mu.Lock()
	case <-ctx.Done():
		p.mu.Lock()
	case <-overdue.C:
		p.mu.Lock()
		p.end(request, errOverdue)
	}
}

// end wakes those who wait for the request, unless it has ended before.
func (p *Pool) end(request *poolRequest, err error) {
	if p.fetching != request {
		return
	}

	p.fetching = nil
	request.err = err
	close(request.done)
}

// refill runs a request for count keys, and adds them to ready. If the key space has fewer, the
// next request asks for half as many.
func (p *Pool) refill(request *poolRequest, count int) {
	keys, err := p.client.Take(context.Background(), p.config.Keyspace, count)
	isRedeemable := keys.Take != ""
	if isRedeemable {
		err = p.refuse(keys)
	}

	p.mu.Lock()
	switch {
	case isRedeemable:
		p.refusal = err
	case count > 1 && HasCode(err, CodeKeyspaceExhausted):
		p.size = count / 2
		err = nil
	case err == nil:
		p.ready = append(p.ready, keys)
	}
	p.end(request, err)
	isLate := p.drained
	p.mu.Unlock()

	if isLate {
		p.drain(context.Background()) // no caller is left to hear of an error
	}
}

// refuse revokes the voucher codes of the first request, and returns the error that all calls of Take get.
func (p *Pool) refuse(codes Keys) error {
	detail := fmt.Sprintf("a pool cannot hold the codes of %s: use Client.Take", codes.Keyspace)
	if _, err := p.client.RevokeTake(context.Background(), codes.Keyspace, codes.Take); err != nil {
		detail += fmt.Sprintf("; revoke the take %s, which the pool could not: %v", codes.Take, err)
	}
	return &Error{Status: http.StatusConflict, Code: CodeKeyspaceRedeemable, Detail: detail}
}

// Close returns the remaining keys to the cluster and reports their number. Keys that cannot be
// returned are lost; they are never issued again.
func (p *Pool) Close(ctx context.Context) (returned int, err error) {
	p.mu.Lock()
	p.closed = true
	if p.fetching != nil {
		p.await(ctx, p.fetching)
	}
	if p.fetching != nil {
		err = fmt.Errorf("client: keys of a running request may be lost: %w", ctx.Err())
	}
	p.mu.Unlock()

	returned, failed := p.drain(ctx)
	return returned, errors.Join(err, failed)
}

// drain returns all keys of the pool to the cluster.
func (p *Pool) drain(ctx context.Context) (returned int, err error) {
	p.mu.Lock()
	batches := append(p.ready, Keys{Keys: p.left, Receipt: p.receipt})
	p.left = nil
	p.ready = nil
	p.drained = true
	p.mu.Unlock()

	for _, batch := range batches {
		if len(batch.Keys) == 0 {
			continue
		}

		n, failed := p.returnInTime(ctx, batch)
		returned += n
		err = errors.Join(err, failed)
	}
	return returned, err
}

// returnInTime returns one batch, and waits no longer than for a request for keys.
func (p *Pool) returnInTime(ctx context.Context, batch Keys) (int, error) {
	var returned int
	done := make(chan error, 1)
	go func() {
		var err error
		returned, err = p.client.Return(ctx, batch.Receipt, batch.Keys)
		done <- err
	}()

	select {
	case err := <-done:
		return returned, err
	case <-time.After(time.Until(p.deadline())):
		return 0, errOverdue
	}
}
