//go:build linux

package vm

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	loadClients = 4
	keysPerTake = 200
	roundsAhead = 50 // how much load a test awaits at a time
)

// ledger records what the cluster has acknowledged. It is outside the guest, so it survives a power cut.
type ledger struct {
	rounds   atomic.Int64 // calls of use
	mu       sync.Mutex
	urls     map[string]string // by key; "" if the key was only taken
	repeated []string          // keys that were issued twice
}

// use takes keys and creates a link.
func (l *ledger) use(ctx context.Context, api *client.Client) (client.Link, error) {
	url := fmt.Sprint("https://example.org/", l.rounds.Add(1))
	taken, err := api.Take(ctx, "", keysPerTake)
	if err != nil {
		return client.Link{}, err
	}
	l.record("", taken.Keys...)
	link, err := api.CreateLink(ctx, client.NewLink{URL: url})
	if err == nil {
		l.record(url, link.Key)
	}
	return link, err
}

func (l *ledger) record(url string, keys ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range keys {
		if _, issued := l.urls[key]; issued {
			l.repeated = append(l.repeated, key)
		}
		l.urls[key] = url
	}
}

// copy returns what is recorded so far.
func (l *ledger) copy() (urls map[string]string, repeated []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.urls), slices.Clone(l.repeated)
}

// lostLinks returns the keys of the acknowledged links that are missing or have another URL.
func (g *guest) lostLinks(opts ...client.Option) (lost []string) {
	g.t.Helper()
	issued, _ := g.ledger.copy()
	stored := map[string]string{}
	for link, err := range g.api.Links(g.t.Context(), client.LinkQuery{Limit: 1000}, opts...) {
		check.NoError(g.t, err)
		stored[link.Key] = link.URL
	}
	for key, url := range issued {
		if url != "" && stored[key] != url {
			lost = append(lost, key)
		}
	}
	g.t.Logf("%d keys issued, %d links stored, %d lost", len(issued), len(stored), len(lost))
	return lost
}

// underLoad calls action while clients use the cluster. No request may fail until it returns.
func (g *guest) underLoad(action func()) {
	g.t.Helper()
	ctx, cancel := context.WithCancel(g.t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer cancel()
	for range loadClients {
		clients.Go(func() {
			for ctx.Err() == nil {
				if _, err := g.ledger.use(ctx, g.api); err != nil && ctx.Err() == nil {
					g.t.Errorf("a client failed: %v", err)
					return
				}
			}
		})
	}
	g.awaitLoad()
	action()
}

// awaitLoad waits until the clients of underLoad have made progress.
func (g *guest) awaitLoad() {
	g.t.Helper()
	goal := g.ledger.rounds.Load() + roundsAhead
	g.until(func() (bool, string) { return g.ledger.rounds.Load() >= goal || g.t.Failed(), "the clients are stuck" })
}
