package chaos

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// readersBehind is the number of clients that query a deposed leader that does not know it yet.
const readersBehind = 8

// newLink creates a link that no client changes, under an alias or, if alias is "", under a generated key.
func (r *run) newLink(alias string) *link {
	r.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), busy*writeWithin)
	defer cancel()
	r.probe++
	op, began := oracle.Op{
		Kind:  oracle.Create,
		Alias: alias,
		URL:   fmt.Sprintf("https://example.org/probe/%d", r.probe),
	}, time.Now()
	err := creation(ctx, r.api())(&op)
	op = r.history.record(op, began, err)
	if err != nil {
		r.breakOff(oracleHeal, "no write succeeded within %s: %v", busy*writeWithin, err)
	}
	return r.load.links.add(op)
}

// changeBehind changes a link through the other nodes while its leader is frozen or isolated, and then
// requests it from the old leader. That node may fail to answer, now or when it is back, but must not return
// the old value. The returned function waits for the answers.
func (r *run) changeBehind(leader *proc.Node, l *link) (answered func()) {
	r.tb.Helper()
	var urls []string
	for _, n := range r.others(leader) {
		urls = append(urls, n.URL)
	}
	api := connect(urls...)
	defer api.Close()
	ctx, cancel := context.WithTimeout(context.Background(), busy*writeWithin)
	defer cancel()
	op, began := oracle.Op{Kind: oracle.Update, Key: l.key, URL: "https://example.org/behind/" + l.key}, time.Now()
	for {
		_, err := api.UpdateLink(ctx, l.key, client.LinkChange{URL: &op.URL}, client.WithIdempotencyKey("behind "+l.key))
		if err == nil {
			r.history.record(op, began, nil)
			break
		}
		if ctx.Err() != nil {
			r.history.record(op, began, client.ErrOutcomeUnknown)
			r.breakOff(oracleDeath, "no write succeeded within %s: %v", busy*writeWithin, err)
		}
	}
	r.checked(oracleDeath, 1)
	var reading sync.WaitGroup
	for range readersBehind {
		reading.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
			defer cancel()
			newWorker(r.load, leader, workersPerNode).readLink(ctx, l)
		})
	}
	return reading.Wait
}

// inFlight is the number of requests per node that are in flight when a fault hits the leader. Those that had
// reached the log must have one effect, no matter how they are retried.
const inFlight = 4

// burst sends these requests without waiting for them.
func (r *run) burst() {
	for _, n := range r.cluster.Nodes {
		for range inFlight {
			r.probe++
			w := newWorker(r.load, n, workersPerNode+r.probe)
			r.probes.Go(func() {
				ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
				defer cancel()
				w.createOnce(ctx)
			})
		}
	}
	r.pause(r.between(0, 5*time.Millisecond))
}
