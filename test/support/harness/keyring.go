package harness

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Keyring contains all keys that any client has received.
type Keyring struct {
	t    *testing.T
	mu   sync.Mutex
	seen map[string]string // the client by key
}

// Add records the keys that a client has received.
func (r *Keyring) Add(to string, keys ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, key := range keys {
		if first, again := r.seen[key]; again {
			r.t.Errorf("key %s was issued to %s and to %s", key, first, to)
		}
		r.seen[key] = to
	}
}

// All returns the client of each key.
func (r *Keyring) All() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.seen)
}

// Count returns the number of keys.
func (r *Keyring) Count() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return uint64(len(r.seen))
}

// TakeThrough starts clients on a node that take keys in every way: few or many from the buffer,
// more than the buffer contains, with an idempotency key and a retry through another node, and for
// links, which may be refused.
func (r *Keyring) TakeThrough(l *Load, id string) {
	var number atomic.Int64
	name := func(kind string) string { return fmt.Sprintf("%s-%s-%d", id, kind, number.Add(1)) }
	take := func(ctx context.Context, n *cluster.Node, count int) bool {
		keys, err := n.TakeKeys(ctx, cluster.TakeRequest{Count: count})
		if err != nil {
			r.explain(n, "take", err)
			return false
		}
		if keys.Count() != count {
			r.t.Errorf("asked for %d keys, got %d", count, keys.Count())
		}
		r.Add(name("take"), List(keys)...)
		return true
	}
	l.Client(id, func(ctx context.Context, n *cluster.Node) bool { return take(ctx, n, 1) })
	random := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(id))), 0)) // only for the next client
	l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
		count := 1 + random.IntN(100)
		if random.IntN(50) == 0 {
			count = 2500 // more than half of the buffer of 4000, so they are leased directly
		}
		return take(ctx, n, count)
	})
	l.Client(id, func(ctx context.Context, n *cluster.Node) bool {
		o := Create(ctx, n, LinkTo("http://example.com/"), nil)
		if o.Err != nil {
			r.explain(n, "create", o.Err)
			return false
		}
		r.Add(name("link"), o.Key)
		return true
	})
	l.Client(id, func(ctx context.Context, n *cluster.Node) bool { // mostly refused, in which case another request gets the key
		o := Create(ctx, n, &pb.CreateLink{Link: &pb.Link{Url: "http://example.com/", Owner: id}, MaxLinks: 3}, nil)
		switch {
		case o.Err == nil:
			r.Add(name("limited"), o.Key)
		case !errors.Is(o.Err, fsm.ErrTooManyLinks):
			r.explain(n, "create one more", o.Err)
			return false
		}
		return true
	})
	l.Client(id, func(ctx context.Context, n *cluster.Node) bool { return r.takeOnce(ctx, l.c, n, name("once")) })
}

// takeOnce takes keys with an idempotency key and retries the request through another node.
func (r *Keyring) takeOnce(ctx context.Context, c *Cluster, n *cluster.Node, name string) bool {
	request := cluster.TakeRequest{Count: 1 + int(crc32.ChecksumIEEE([]byte(name))%5), Idempotency: Idem(name)}
	first, err := n.TakeKeys(ctx, request)
	if err != nil {
		r.explain(n, "take once", err)
		return false
	}
	r.Add(name, List(first)...)
	for _, other := range c.Followers(n.ID()) {
		if m := c.Node(other); m != nil {
			again, err := m.TakeKeys(ctx, request)
			if err != nil {
				r.explain(m, "retry", err)
			} else if string(again.Bytes) != string(first.Bytes) || !again.Replayed {
				r.t.Errorf("%s: first %v, then %v (replayed: %v)", name, List(first), List(again), again.Replayed)
			}
			break
		}
	}
	return true
}

func (r *Keyring) explain(n *cluster.Node, what string, err error) {
	if !MayFail(err) {
		r.t.Errorf("%s through %s: %v", what, n.ID(), err)
	}
}

// NewKeyring returns an empty Keyring.
func NewKeyring(t *testing.T) *Keyring { return &Keyring{t: t, seen: map[string]string{}} }
