package process

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestP3_RestartAll kills all nodes at the same time. After the restart all acknowledged links exist,
// and no key is issued twice.
func TestP3_RestartAll(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	keys := newKeySet()
	var links sync.Map
	for round := range 2 {
		api := connect(t, c.URLs()...)
		for i := range 50 {
			takeAndCreate(t, api, keys, &links, fmt.Sprintf("https://example.org/%d/%d", round, i))
		}
		for _, n := range c.Nodes {
			n.Kill()
		}
		for _, n := range c.Nodes {
			n.Start()
		}
		for _, n := range c.Nodes {
			n.WaitReady(30 * time.Second)
		}
	}
	checkLinks(t, c, &links)
}

// TestP7_StopTheLeader stops the leader like an admin does. It ends with exit code 0, another node takes
// over, and no buffered key is lost.
func TestP7_StopTheLeader(t *testing.T) {
	c := proc.Start(t, 3)
	api := connect(t, c.URLs()...)
	lostKeys := func() uint64 {
		_, err := api.Take(t.Context(), "", 7) // a new leader counts the loss when it fills its buffer
		check.NoError(t, err)
		space, err := api.Keyspace(t.Context(), "default")
		check.NoError(t, err)
		return space.Lost
	}

	stalls, began := c.WatchStalls(), time.Now()
	before := lostKeys()
	leader := c.Leader()
	if code := leader.Stop(); code != 0 {
		t.Fatalf("%s ended with exit code %d, want 0:\n%s", leader.ID, code, leader.Output)
	}

	// A stall can cause an election, which loses keys.
	if lost := lostKeys() - before; lost > 0 && !stalls.Disturbed(began, time.Now()) {
		t.Errorf("a graceful stop has lost %d keys", lost)
	}
}

func connect(t *testing.T, urls ...string) *client.Client {
	t.Helper()
	api, err := client.New(client.Config{Addrs: urls, Timeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	return api
}

func takeAndCreate(t *testing.T, api *client.Client, keys *keySet, links *sync.Map, url string) {
	taken, err := api.Take(t.Context(), "", 3)
	if err != nil {
		t.Errorf("take: %v", err)
		return
	}
	for _, key := range taken.Keys {
		keys.add(t, key)
	}
	made, err := api.CreateLink(t.Context(), client.NewLink{URL: url})
	if err != nil {
		t.Errorf("create: %v", err)
		return
	}
	keys.add(t, made.Key)
	links.Store(made.Key, url)
}

func checkLinks(t *testing.T, c *proc.Cluster, links *sync.Map) {
	t.Helper()
	for _, node := range c.Nodes {
		links.Range(func(key, url any) bool {
			checkRedirect(t, node.URL, key.(string), url.(string))
			return !t.Failed()
		})
	}
}

// keySet contains every key that any client has received.
type keySet struct {
	mu   sync.Mutex
	seen map[string]bool
}

func newKeySet() *keySet { return &keySet{seen: map[string]bool{}} }

func (s *keySet) add(t *testing.T, key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen[key] {
		t.Errorf("key %s was issued twice", key)
	}
	s.seen[key] = true
}
