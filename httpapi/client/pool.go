package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"
)

// PoolConfig configures the size of a Pool.
type PoolConfig struct {
	Keyspace string // "": the default one
	// Min and Max limit the number of keys per request. The pool holds up to two requests'
	// keys, so a crash of the program loses up to 2*Max keys. Max defaults to 10,000, or to Min
	// if that is more. If Min is set, even the first request asks for that many, unless the key
	// space has no more.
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

// Pool fetches keys in advance, so that taking one takes well under a microsecond. While the
// keys of one request are used, it fetches the next ones: as many as were used in two seconds
// recently. It is safe for concurrent use.
//
// A pool starts with 10 keys. Beyond those, it never holds more keys than it has handed out,
// unless PoolConfig.Min asks for more. So a short job ties up few keys.
//
// Copies of one memory snapshot (Lambda SnapStart, Firecracker) share the keys of a pool, and
// repeat them. No pool can notice that, so create it after the snapshot is restored.
//
// A pool refuses a redeemable key space with CodeKeyspaceRedeemable, because the codes in it
// would be valid already.
type Pool struct {
	client  *Client
	config  PoolConfig
	minSize int // the lower limit of size

	mu        sync.Mutex
	left      []string  // of the current request
	receipt   string    // for left
	fetched   int       // number of keys that left began with
	began     time.Time // when it did
	next      *Keys     // fetched in advance; nil: not yet
	size      int       // number of keys per request that suits the recent rate
	handedOut int64
	fetching  *poolRequest // nil: none is running
	refusal   error        // the key space is redeemable, so no request follows
	closed    bool
}

// poolRequest is a request for keys that runs in the background.
type poolRequest struct {
	done chan struct{}
	err  error // set before done is closed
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

// Take returns a key that no one else has received or will receive. It only waits if the pool
// is empty. It only reports the error of a request that began after the call, so without a
// cluster it can wait for twice the client's timeout.
func (p *Pool) Take(ctx context.Context) (string, error) {
	key, _, err := p.TakeWithReceipt(ctx)
	return key, err
}

// TakeWithReceipt is Take, and also returns the key's receipt, which some key spaces require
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
		case p.next != nil:
			p.use(*p.next, time.Now())
			continue
		}

		request := p.fetch()
		p.mu.Unlock()
		select {
		case <-request.done:
		case <-ctx.Done():
		}

		p.mu.Lock()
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

	if p.next == nil && len(p.left) <= p.nextCount()/2 {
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

// use switches to the fetched keys. It adapts the size of requests to how long the previous keys
// lasted.
func (p *Pool) use(keys Keys, now time.Time) {
	if p.fetched > 0 {
		lasted := max(now.Sub(p.began), time.Millisecond)
		fit := float64(p.fetched) * float64(poolAhead) / float64(lasted)
		p.size = min(max(int(fit), p.size/2, p.minSize), 4*p.size, p.config.Max)
	}

	p.left = keys.Keys
	p.receipt = keys.Receipt
	p.fetched = len(keys.Keys)
	p.began = now
	p.next = nil
}

// fetch returns the running request, and starts one if there is none.
func (p *Pool) fetch() *poolRequest {
	if p.fetching == nil {
		p.fetching = &poolRequest{done: make(chan struct{})}
		go p.refill(p.fetching, p.nextCount())
	}
	return p.fetching
}

// refill runs a request for count keys, and stores them in next.
func (p *Pool) refill(request *poolRequest, count int) {
	defer close(request.done)

	keys, asked, err := p.takeUpTo(count)
	isRedeemable := keys.Take != ""
	if isRedeemable {
		err = p.refuse(keys)
	}

	p.mu.Lock()
	defer p.mu.Unlock()

	request.err = err
	p.fetching = nil
	if isRedeemable {
		p.refusal = err
	}
	if asked < count {
		p.size = asked
	}
	if err == nil && len(keys.Keys) > 0 {
		p.next = &keys
	}
}

// takeUpTo takes count keys. A key space refuses a request for more keys than it has left, so
// takeUpTo then asks for half as many, down to one.
func (p *Pool) takeUpTo(count int) (keys Keys, asked int, err error) {
	for ; ; count /= 2 {
		keys, err = p.client.Take(context.Background(), p.config.Keyspace, count) // limited by the client's timeout
		if count == 1 || !HasCode(err, CodeKeyspaceExhausted) {
			return keys, count, err
		}
	}
}

// refuse revokes the codes of the first request, and returns the error for all takes.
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
	fetching := p.fetching
	p.mu.Unlock()
	if fetching != nil {
		select {
		case <-fetching.done:
		case <-ctx.Done():
			err = fmt.Errorf("client: keys of a running request are lost: %w", ctx.Err())
		}
	}

	p.mu.Lock()
	batches := []Keys{{Keys: p.left, Receipt: p.receipt}}
	if p.next != nil {
		batches = append(batches, *p.next)
	}

	p.left, p.next = nil, nil
	p.mu.Unlock()
	for _, b := range batches {
		if len(b.Keys) == 0 {
			continue
		}
		n, failed := p.client.Return(ctx, b.Receipt, b.Keys)
		returned, err = returned+n, errors.Join(err, failed)
	}

	return returned, err
}
