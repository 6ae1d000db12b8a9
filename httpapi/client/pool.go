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
	// keys, so a crash of the program loses up to 2*Max keys. Defaults: 100 or Max if that is
	// less, and 10,000 or Min if that is more. The pool asks for less than Min if the key space
	// has no more.
	Min, Max int
}

// poolAhead is how long the keys of one request should last.
const poolAhead = 2 * time.Second

// maxPoolKeys is the maximum number of keys per request.
const maxPoolKeys = 100_000

// ErrPoolClosed is returned by a closed Pool.
var ErrPoolClosed = errors.New("the pool of keys is closed")

// Pool fetches keys in advance, so that taking one takes well under a microsecond. While the
// keys of one request are used, it fetches the next ones: as many as were used in two seconds
// recently. It is safe for concurrent use.
//
// A pool refuses a redeemable key space with CodeKeyspaceRedeemable, because the codes in it
// would be valid already.
type Pool struct {
	client *Client
	config PoolConfig

	mu       sync.Mutex
	left     []string // of the current request
	receipt  string   // for left
	next     *Keys    // fetched in advance; nil: not yet
	size     int      // number of keys for the next request
	began    time.Time
	fetching chan struct{} // closed when the running request ends; nil: none is running
	failed   error         // error of the last request
	refused  bool          // the key space is redeemable, so no request follows
	closed   bool
}

// NewPool returns a pool that must be closed. It fetches no keys before the first Take.
func (c *Client) NewPool(config PoolConfig) (*Pool, error) {
	config.Min = cmp.Or(config.Min, min(100, cmp.Or(config.Max, 100)))
	config.Max = cmp.Or(config.Max, max(10_000, config.Min))
	if config.Min < 1 || config.Max < config.Min || config.Max > maxPoolKeys {
		return nil, fmt.Errorf("pool of %d to %d keys: want 1 <= Min <= Max <= %d", config.Min, config.Max, maxPoolKeys)
	}
	return &Pool{client: c, config: config, size: config.Min}, nil
}

// Take returns a key that no one else has received or will receive. It only waits if the pool
// is empty.
func (p *Pool) Take(ctx context.Context) (string, error) {
	key, _, err := p.TakeWithReceipt(ctx)
	return key, err
}

// TakeWithReceipt is Take, and also returns the key's receipt, which some key spaces require
// for a link. The receipt covers all keys that the pool has fetched together.
func (p *Pool) TakeWithReceipt(ctx context.Context) (key, receipt string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for {
		switch {
		case p.closed:
			return "", "", ErrPoolClosed
		case p.refused:
			return "", "", p.failed
		case len(p.left) > 0:
			key := p.left[len(p.left)-1]
			p.left = p.left[:len(p.left)-1]
			if len(p.left) <= p.size/2 && p.next == nil {
				p.fetch()
			}
			return key, p.receipt, nil
		case p.next != nil:
			p.use(*p.next, time.Now())
			continue
		}

		p.fetch()
		fetched := p.fetching
		p.mu.Unlock()
		select {
		case <-fetched:
		case <-ctx.Done():
		}

		p.mu.Lock()
		if err := ctx.Err(); err != nil {
			return "", "", err
		}
		if p.next == nil && len(p.left) == 0 && p.failed != nil {
			return "", "", p.failed
		}
	}
}

// use switches to the fetched keys. It adapts the size of the next request to how long the
// previous keys lasted.
func (p *Pool) use(keys Keys, now time.Time) {
	if lasted := now.Sub(p.began); !p.began.IsZero() {
		fit := float64(p.size) * float64(poolAhead) / float64(max(lasted, time.Millisecond))
		p.size = min(max(int(fit), p.size/2, p.config.Min), 4*p.size, p.config.Max)
	}
	p.left = keys.Keys
	p.receipt = keys.Receipt
	p.next = nil
	p.began = now
}

// fetch requests the next keys, unless a request is running.
func (p *Pool) fetch() {
	if p.fetching != nil || p.closed {
		return
	}

	done, size := make(chan struct{}), p.size
	p.fetching = done
	go func() {
		defer close(done)

		keys, asked, err := p.takeUpTo(size)
		if keys.Take != "" {
			err = p.refuse(keys)
		}

		p.mu.Lock()
		defer p.mu.Unlock()

		p.fetching = nil
		p.failed = err
		p.refused = keys.Take != ""
		if asked < size {
			p.size = asked
		}
		if err == nil && len(keys.Keys) > 0 {
			p.next = &keys
		}
	}()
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
		case <-fetching:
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
