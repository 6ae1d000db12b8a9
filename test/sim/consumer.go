package sim

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// consumer is a client that uses key spaces up, so that they grow, and has new ones
// made. Little is left of each from the start.
type consumer struct {
	client
	spaces *keyspaces
}

// keyspaces are what all consumers know of.
type keyspaces struct {
	mu   sync.Mutex
	made int             // v1, v2, ... were asked for
	told map[string]bool // somebody was told to have made it
}

// leftAtFirst is how many keys a key space has when it is made.
const leftAtFirst = 20_000

func (c *consumer) run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(c.random.IntN(int(time.Second)))):
		}
		if c.home == nil || !c.home.isUp() || c.home.draining.Load() || c.random.IntN(10) == 0 {
			c.move()
		}
		if c.home != nil {
			c.work()
		}
	}
}

func (c *consumer) work() {
	c.number++
	c.spaces.mu.Lock()
	made := c.spaces.made
	c.spaces.mu.Unlock()
	if made == 0 || c.random.IntN(20) == 0 {
		c.create()
		return
	}
	space := fmt.Sprint("v", max(1, made-c.random.IntN(3)))
	switch n := c.random.IntN(20); {
	case c.pending != nil && n < 10:
		c.retry()
	case n < 8:
		c.do(oracle.Op{
			Kind:        oracle.Take,
			Keyspace:    space,
			Count:       1 + c.random.IntN(4000),
			Idempotency: c.idempotency(4),
		})
	case n < 12:
		c.do(oracle.Op{Kind: oracle.Create, Keyspace: space, URL: c.url(), Idempotency: c.idempotency(3)})
	case n < 14:
		if len(c.taken) > 0 {
			take := c.taken[c.random.IntN(len(c.taken))]
			c.do(oracle.Op{
				Kind:     oracle.Create,
				Keyspace: take.Keyspace,
				TakenKey: take.GotKeys[c.random.IntN(len(take.GotKeys))],
				URL:      c.url(),
			})
		}
	case n < 19:
		c.giveBack()
	default:
		c.create()
	}
}

// create asks for a key space, the newest one or the next, as others may do at the same
// time. One of them makes it.
func (c *consumer) create() {
	c.spaces.mu.Lock()
	if c.spaces.made == 0 || c.random.IntN(2) == 0 {
		c.spaces.made++
	}
	name := fmt.Sprint("v", c.spaces.made)
	c.spaces.mu.Unlock()
	body := wire.Object("name", name, "alphabet", "digits", "length", 6, "prefix", name+"-", "grow", true, "floor", 1_000_000-leftAtFirst)
	a := c.w.send(c.home, wire.Request{Method: http.MethodPost, Path: "/v1/keyspaces", Body: body, Timeout: patience})
	c.spaces.mu.Lock()
	defer c.spaces.mu.Unlock()
	switch {
	case !a.Heard || a.Status >= http.StatusInternalServerError:
	case a.Status == http.StatusCreated && c.spaces.told[name]:
		c.w.violate("key spaces", "%s was made twice", name)
	case a.Status == http.StatusCreated:
		c.spaces.told[name] = true
	case a.Status != http.StatusOK:
		c.w.violate("key spaces", "%s, which everybody describes in the same way: %d %s", name, a.Status, a.Body)
	}
}

// judge sees that the key spaces that were made are there, and counts those that have grown.
func (k *keyspaces) judge(w *world) {
	for i, p := range w.alive() {
		a := w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/keyspaces", Timeout: patience})
		var known struct {
			Keyspaces []struct {
				Name    string
				Lengths []struct{ Length int }
			}
		}
		if err := a.Decode(&known); err != nil {
			w.violate("key spaces", "%s lists none: %d %v", p.name, a.Status, err)
		}
		there := map[string]bool{}
		for _, space := range known.Keyspaces {
			if there[space.Name] = true; k.told[space.Name] && i == 0 {
				w.counts.fault("a key space is used up", len(space.Lengths) > 1)
			}
		}
		for name := range k.told {
			if !there[name] {
				w.violate("key spaces", "%s was made, and %s does not know it", name, p.name)
			}
		}
	}
}

// consume starts some consumers.
func (w *world) consume(working *sync.WaitGroup, stop <-chan struct{}) {
	spaces, shared := &keyspaces{told: map[string]bool{}}, &pool{}
	w.judges = append(w.judges, spaces.judge)
	for i := range 3 {
		c := &consumer{spaces: spaces, client: client{
			w:      w,
			id:     w.plan.clients + 10 + i,
			random: rand.New(rand.NewPCG(w.plan.seed, uint64(200+i))),
			pool:   shared,
		}}
		working.Go(func() { c.run(stop) })
	}
}
