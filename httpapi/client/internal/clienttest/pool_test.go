package clienttest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func poolOf(t testing.TB, node httpapi.Service, config client.PoolConfig) *client.Pool {
	t.Helper()
	c, err := client.New(client.Config{Addrs: []string{listen(t, node)}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	pool, err := c.NewPool(config)
	if err != nil {
		t.Fatal(err)
	}
	return pool
}

// countingNode counts the requests for keys.
type countingNode struct {
	*cluster.Node
	keys, requests, largest atomic.Int64
}

func (n *countingNode) TakeKeys(ctx context.Context, r cluster.TakeRequest) (cluster.Keys, error) {
	n.keys.Add(int64(r.Count))
	n.requests.Add(1)
	n.largest.Store(max(n.largest.Load(), int64(r.Count))) // a pool sends one request at a time
	return n.Node.TakeKeys(ctx, r)
}

func TestPool(t *testing.T) {
	node := &countingNode{Node: startNode(t)}
	pool := poolOf(t, node, client.PoolConfig{Min: 10, Max: 500})
	const clients, each = 8, 2_000
	var mu sync.Mutex
	seen := map[string]bool{}
	var all sync.WaitGroup
	for range clients {
		all.Go(func() {
			for range each {
				key, err := pool.Take(t.Context())
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				if seen[key] {
					t.Errorf("%s came twice", key)
				}
				seen[key] = true
				mu.Unlock()
			}
		})
	}
	all.Wait()
	returned, err := pool.Close(t.Context())
	if err != nil {
		t.Error(err)
	}
	count, requests, largest := int(node.keys.Load()), node.requests.Load(), node.largest.Load()
	if count != len(seen)+returned {
		t.Errorf("%d keys fetched, %d taken, %d returned", count, len(seen), returned)
	}
	if largest != 500 || requests > clients*each/100 {
		t.Errorf("%d requests of up to %d keys for %d: it has not found its size; want requests <= %v and largest = 500",
			requests, largest, clients*each, clients*each/100)
	}
	if _, err := pool.Take(t.Context()); !errors.Is(err, client.ErrPoolClosed) {
		t.Errorf("got %v, want ErrPoolClosed", err)
	}
	if n, err := pool.Close(t.Context()); n != 0 || err != nil {
		t.Errorf("got %d, %v; want 0 and no error", n, err)
	}
}

func TestPoolWithoutAKeyspace(t *testing.T) {
	pool := poolOf(t, startNode(t), client.PoolConfig{Keyspace: "missing", Min: 4, Max: 4})
	if _, err := pool.Take(t.Context()); !client.HasCode(err, "keyspace_not_found") {
		t.Errorf("Take = %v, want the code keyspace_not_found", err)
	}
	gone, leave := context.WithCancel(t.Context())
	leave()
	if _, err := pool.Take(gone); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	if _, err := pool.Close(t.Context()); err != nil {
		t.Error(err)
	}
	for _, bad := range []client.PoolConfig{{Min: -1}, {Min: 5, Max: 4}, {Max: 100_001}} {
		c := must(client.New(client.Config{Addrs: []string{"http://127.0.0.1:1"}}))(t)
		if _, err := c.NewPool(bad); err == nil {
			t.Errorf("%+v was taken", bad)
		}
	}
}

// A pool gets the last keys of a key space, each with the receipt of its request.
func TestPoolDrainsAKeyspace(t *testing.T) {
	for _, config := range []client.PoolConfig{{}, {Max: 50}} {
		const size = 1234
		var issued atomic.Int64 // a pool sends one request at a time
		inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
			pool := must(c.NewPool(config))(t)
			for taken := range size {
				if key, receipt, err := pool.TakeWithReceipt(t.Context()); err != nil || key != receipt {
					t.Fatalf("%+v, after %d keys: key %q, receipt %q, %v", config, taken, key, receipt, err)
				}
			}
			if _, err := pool.Take(t.Context()); !client.HasCode(err, client.CodeKeyspaceExhausted) {
				t.Errorf("Take = %v, want the code %s", err, client.CodeKeyspaceExhausted)
			}
			must(pool.Close(t.Context()))(t)
		}, func(w http.ResponseWriter, r *http.Request) {
			request := struct{ Count int }{1}
			json.NewDecoder(r.Body).Decode(&request)
			if config.Max > 0 && request.Count > config.Max {
				t.Errorf("%d keys at once", request.Count)
			}
			if int(issued.Load())+request.Count > size {
				problem(507, client.CodeKeyspaceExhausted)(w, r)
				return
			}
			name := fmt.Sprint(issued.Add(int64(request.Count)))
			json.NewEncoder(w).Encode(client.Keys{Keys: slices.Repeat([]string{name}, request.Count), Receipt: name})
		})
	}
}

// The rule that a pool holds no more keys than it has handed out must not slow down a busy one.
func TestBusyPoolSoonAsksForTheMaximum(t *testing.T) {
	var requests, last atomic.Int64
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		pool := must(c.NewPool(client.PoolConfig{}))(t)
		for range 25_000 {
			must(pool.Take(t.Context()))(t)
		}
		must(pool.Close(t.Context()))(t)
	}, func(w http.ResponseWriter, r *http.Request) {
		var request struct{ Count int }
		json.NewDecoder(r.Body).Decode(&request)
		if request.Count == 0 {
			fmt.Fprint(w, `{"returned":1}`)
			return
		}

		requests.Add(1)
		last.Store(int64(request.Count))
		time.Sleep(20 * time.Millisecond)
		json.NewEncoder(w).Encode(client.Keys{Keys: slices.Repeat([]string{"k"}, request.Count), Receipt: "r"})
	})

	if requests.Load() > 21 || last.Load() != 10_000 {
		t.Errorf("request %d is for %d keys, want 10,000 keys by request 21", requests.Load(), last.Load())
	}
}

// If keys arrive too late to be returned, Close reports their loss.
func TestPoolClosedWhileItFetches(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	late := make(chan struct{})
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		cancel()
		<-late
		keyed(w, r)
	}))
	defer node.Close()
	defer close(late)
	c := newClient(t, node.URL)
	pool := must(c.NewPool(client.PoolConfig{}))(t)
	if _, err := pool.Take(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	if n, err := pool.Close(ctx); n != 0 || !errors.Is(err, context.Canceled) {
		t.Errorf("got %d, %v; want 0 and context.Canceled", n, err)
	}
}

func BenchmarkPool(b *testing.B) {
	pool := poolOf(b, startNode(b), client.PoolConfig{Min: 10_000, Max: 100_000})
	b.ReportAllocs()
	for b.Loop() {
		if _, err := pool.Take(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
}
